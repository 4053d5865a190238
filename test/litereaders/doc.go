// Command litereaders is the subscribers of scripts/measure/lite.sh. It uses only requests that RocketMQ 5.5 has too.
//
//	litereaders create TOPIC GROUP               creates a LITE topic and a consumer group that is bound to it
//	litereaders read TOPIC GROUP COUNT SECONDS   so many clients subscribe to one lite topic each, and poll and acknowledge for that long
//
// The lite topics are the first COUNT of those that "raftmq bench produce --lite-topics" sends to. NAMESRV_ADDR names
// the cluster, which has one broker group. read prints "subscribed" when all clients poll, and at its end the number of
// messages and that of the clients that got any, separated by a tab.
package main
