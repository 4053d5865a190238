// Command idle keeps clients connected that have nothing to do. It loads a member for scripts/measure/idle.sh.
//
//	idle silent ADDRESS TOPIC COUNT [tls]       they connect, and say nothing
//	idle heartbeat ADDRESS TOPIC COUNT [tls]    they say every 30 s who they are, as RocketMQ's push consumers do
//	idle pull ADDRESS TOPIC COUNT [tls]         each waits for messages of a queue, too
//
// It prints a line when all are connected, and ends when it is interrupted or one of them is disconnected.
package main
