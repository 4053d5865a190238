package main

// interfaceMutants break an interface that users depend on.
var interfaceMutants = []mutant{
	{
		name: "flag-default-changed", what: "a command that changes the cluster gives up after 10 seconds instead of a minute",
		file: "cmd/internal/command/admin.go", is: `"timeout", time.Minute,`, becomes: `"timeout", 10*time.Second,`,
		pkg: "cmd/internal/cli", test: "TestReleasedCommands",
	},
	{
		name: "column-inserted", what: "a table gains a column in the middle, which shifts the fields that scripts cut out",
		file: "cmd/internal/devcmd/status.go", is: `"NODE", "PID", "ROLE",`, becomes: `"NODE", "PID", "HOST", "ROLE",`,
		pkg: "cmd/internal/cli", test: "TestReleasedOutput", ownBuild: true,
	},
	{
		name: "exit-code-changed", what: "an unhealthy cluster has a different exit code",
		file: "cmd/internal/invocation/exit.go", is: "ExitUnhealthy   = 3", becomes: "ExitUnhealthy   = 5",
		pkg: "cmd/internal/cli", test: "TestReleasedServer/ExitCodes",
	},
	{
		name: "route-removed", what: "the API no longer serves its DELETE routes",
		file: "console/routes.go", is: "\t\tmux.HandleFunc(r.method+\" \"+r.path, h.auth.authorized(r))\n",
		becomes: "\t\tif r.method != http.MethodDelete {\n\t\t\tmux.HandleFunc(r.method+\" \"+r.path, h.auth.authorized(r))\n\t\t}\n",
		pkg:     "cmd/internal/cli", test: "TestReleasedServer/HTTP",
	},
	{
		name: "probe-forbidden", what: "requests that name the host localhost get 403",
		file: "console/guard.go", is: ` || strings.EqualFold(name, "localhost") || strings.EqualFold(name, a.hostname)`, becomes: "",
		pkg: "console", test: "TestWhoMayRead",
	},
	{
		name: "metric-label-added", what: "every metric of a member gains a label, which starts new time series",
		file: "cmd/internal/node/process/member.go", is: `"node":         m.node,`, becomes: `"node": m.node, "zone": "a",`,
		pkg: "cmd/internal/cli", test: "TestReleasedServer/Metrics",
	},
}
