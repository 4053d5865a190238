// Command lookups sends the requests whose cost scripts/measure/size.sh and repair.sh measure on a long log.
//
//	lookups ADDRESS TOPIC fill COUNT     sends messages of 100 bytes with one key
//	lookups ADDRESS TOPIC recall COUNT   schedules messages, and recalls each at once
//	lookups ADDRESS TOPIC query COUNT    looks up keys that no message has, for which all of the key index is searched
//	lookups ADDRESS TOPIC read OFFSET    pulls one message of queue 0
//
// ADDRESS is that of a member.
package main
