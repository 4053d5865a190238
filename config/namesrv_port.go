package config

// UseListedNamesrvPort makes a NameServer listen on the port that the file's namesrv.addrs has for this machine, unless
// namesrv.listen is set. Of several such ports it takes the default one, else the first. isLocal reports whether a host
// is this machine: the port of another host may belong to a load balancer.
func (l *Loaded) UseListedNamesrvPort(isLocal func(host string) bool) {
	origin := l.origins["namesrv.addrs"]
	if l.origins["namesrv.listen"] != "" || origin == "" || origin == "NAMESRV_ADDR" { // that variable is often set for clients
		return
	}
	bind, usual, _ := SplitAddress(l.Namesrv.Listen)
	listed := func(wanted func(port int) bool) int {
		for _, address := range l.Namesrv.Addrs {
			if host, port, err := SplitAddress(address); err == nil && wanted(port) && isLocal(host) {
				return port
			}
		}
		return 0
	}
	// Most files have only the default port, and need no host lookup.
	if port := listed(func(port int) bool { return port != usual }); port != 0 && listed(func(port int) bool { return port == usual }) == 0 {
		l.Namesrv.Listen, l.origins["namesrv.listen"] = JoinAddress(bind, port), origin
	}
}
