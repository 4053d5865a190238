// Command pages fills a cluster, and asks admin ports for what the pages of the console show, for
// scripts/measure/console.sh.
//
//	pages fill TOPICS GROUPS            makes topics with messages, and consumer groups that have read a part of them
//	pages clients COUNT                 so many consumers are connected until it is interrupted; it prints a line when they are
//	pages time ADMIN TIMES              prints a table: for each page the median ms until its content is there, the median and longest until all is, and its KiB
//	pages open ADMIN COUNT SECONDS      so many pages are open for a time: the overview, and the lists
//
// NAMESRV_ADDR names the cluster, ADMIN the admin port of a node. fill has to come first: the pages of a topic and of a
// group show one that it has made. ONLY limits time to some pages, such as "/ /groups/NAME".
package main
