package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/test/harness"
	"github.com/raftmq/raftmq/test/released"
)

func TestReleasedServer(t *testing.T) {
	s := startReleasedServer(t)
	t.Run("HTTP", func(t *testing.T) {
		var routes, fields released.Recording
		recordProbes(t, s, &routes)
		recordAPI(t, s, &routes, &fields)
		checkReleased(t, "http-routes", &routes)
		checkReleased(t, "http-json", &fields)
	})
	t.Run("Metrics", func(t *testing.T) { checkReleased(t, "metrics", recordMetrics(t, s)) })
	t.Run("ExitCodes", func(t *testing.T) { checkReleased(t, "exit-codes", recordExitCodes(t, s)) })
}

// releasedServer has the addresses of a "raftmq server" in this process, and one address on which nothing listens.
type releasedServer struct{ namesrv, admin, unused string }

func startReleasedServer(t *testing.T) releasedServer {
	base := harness.FreeBase(t)
	port := func(n int) string { return strconv.Itoa(base + n) }
	s := releasedServer{namesrv: "127.0.0.1:" + port(0), admin: "127.0.0.1:" + port(1), unused: "127.0.0.1:" + port(2)}
	env := command.Environment{
		Args: []string{"raftmq", "server", "--data", harness.DataDir(t), "--namesrv-port", port(0), "--admin-port", port(1),
			"--raft-port", port(3), "--grpc-port", port(4), "--port", port(7)}, // the VIP channel takes the port two below --port
		Stdout: io.Discard, Stderr: t.Output(),
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		Run(ctx, env) // prints its error
	}()
	t.Cleanup(func() { stop(); <-ended })
	harness.Eventually(t, "the server is ready", func() bool {
		response, _, err := s.request(ctx, http.MethodGet, "/readyz", s.admin)
		return err == nil && response.StatusCode != http.StatusServiceUnavailable
	})
	return s
}

// request sends a request without credentials to the admin port. host is only the Host header.
func (s releasedServer) request(ctx context.Context, method, path, host string) (*http.Response, []byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+s.admin+path, nil)
	if err != nil {
		return nil, nil, err
	}
	r.Host = host
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response, body, err
}

func (s releasedServer) mustRequest(t *testing.T, method, path, host string) (*http.Response, []byte) {
	t.Helper()
	response, body, err := s.request(t.Context(), method, path, host)
	if err != nil {
		t.Fatal(err)
	}
	return response, body
}

func recordProbes(t *testing.T, s releasedServer, routes *released.Recording) {
	for _, path := range []string{"/healthz", "/readyz", "/readyz?role=leader", "/readyz?role=follower", "/startupz", "/metrics"} {
		for _, host := range []string{"127.0.0.1", "localhost", "alias.example"} {
			response, _ := s.mustRequest(t, http.MethodGet, path, host)
			routes.Add(fmt.Sprintf("GET %s from loopback without credentials, Host %s", path, host), fmt.Sprintf("status %d", response.StatusCode))
		}
	}
}

// apiSchema is the part of a JSON schema that /v1/openapi.json uses.
type apiSchema struct {
	Ref                         string `json:"$ref"`
	Type, Format                string
	Items, AdditionalProperties *apiSchema
	Properties                  map[string]*apiSchema
	Required                    []string
}

type apiBody struct {
	Content map[string]struct{ Schema *apiSchema }
}

type apiDescription struct {
	Paths map[string]map[string]struct {
		Parameters  []struct{ Name, In string }
		RequestBody apiBody
		Responses   map[string]apiBody
	}
	Components struct{ Schemas map[string]*apiSchema }
}

// recordAPI records the routes of /v1/openapi.json, which a test of package console generates from the handlers' types,
// and the routes that the source registers by a literal pattern. A route counts only if the running server has it.
func recordAPI(t *testing.T, s releasedServer, routes, fields *released.Recording) {
	wildcard := regexp.MustCompile(`\{\w+\}`)
	recordRoute := func(method, path string) string {
		// OPTIONS has no handler, so the router lists the methods of the path and nothing is executed.
		response, _ := s.mustRequest(t, http.MethodOptions, wildcard.ReplaceAllString(path, "x"), s.admin)
		if slices.Contains(strings.Split(response.Header.Get("Allow"), ", "), method) {
			routes.Add(method+" "+path, "route")
		}
		return method + " " + path
	}
	registration := regexp.MustCompile(`\.Handle(?:Func)?\("([A-Z]+) (/[^"]*)",`)
	for _, p := range listProgram(t) {
		for _, text := range p.sources {
			for _, m := range registration.FindAllSubmatch(text, -1) {
				recordRoute(string(m[1]), strings.TrimSuffix(string(m[2]), "{$}"))
			}
		}
	}

	var api apiDescription
	_, text := s.mustRequest(t, http.MethodGet, "/v1/openapi.json", s.admin)
	if err := json.Unmarshal(text, &api); err != nil {
		t.Fatalf("/v1/openapi.json: %v", err)
	}
	for path, operations := range api.Paths {
		for method, o := range operations {
			route := recordRoute(strings.ToUpper(method), path)
			for _, p := range o.Parameters {
				if p.In == "query" {
					routes.Add(route+"?"+p.Name, "query parameter")
				}
			}
			for name, body := range map[string]apiBody{route + " request": o.RequestBody, route + " response": o.Responses["200"],
				"error response": o.Responses["default"]} {
				api.record(fields, name+" $", body.Content["application/json"].Schema, "", nil)
			}
		}
	}
}

// record records a value and everything in it by its JSON path. outer has the named schemas around the value, to end a
// recursive type.
func (api *apiDescription) record(fields *released.Recording, path string, s *apiSchema, note string, outer []string) {
	if s == nil {
		return
	}
	if name, named := strings.CutPrefix(s.Ref, "#/components/schemas/"); named {
		if slices.Contains(outer, name) {
			fields.Add(path, "recursive"+note)
			return
		}
		s, outer = api.Components.Schemas[name], append(outer, name)
	}
	fields.Add(path, strings.TrimSpace(s.Type+" "+s.Format)+note)
	api.record(fields, path+"[]", s.Items, "", outer)
	api.record(fields, path+".*", s.AdditionalProperties, "", outer)
	for name, property := range s.Properties {
		note := ""
		if !slices.Contains(s.Required, name) {
			note = ", optional"
		}
		api.record(fields, path+"."+name, property, note, outer)
	}
}

// recordMetrics records the metrics as /metrics shows them. A metric that has no series yet is taken from its
// declaration, together with the labels that the registry adds to all metrics of the same list.
func recordMetrics(t *testing.T, s releasedServer) *released.Recording {
	metrics := scrapeMetrics(t, s)
	for _, list := range [][]metric.Info{broker.Metrics(), namesrv.Metrics(), process.Metrics()} {
		scraped, added := 0, map[string]int{}
		for _, declared := range list {
			if m, ok := metrics[declared.Name]; ok {
				scraped++
				for _, label := range m.Labels {
					if !slices.Contains(declared.Labels, label) {
						added[label]++
					}
				}
			}
		}
		maps.DeleteFunc(added, func(_ string, count int) bool { return count < scraped })
		for _, declared := range list {
			if _, ok := metrics[declared.Name]; !ok {
				declared.Labels = slices.AppendSeq(slices.Clone(declared.Labels), maps.Keys(added))
				metrics[declared.Name] = declared
			}
		}
	}
	var r released.Recording
	for name, m := range metrics {
		r.Add(name, fmt.Sprintf("%s {%s}", m.Kind, strings.Join(slices.Sorted(slices.Values(m.Labels)), ", ")))
	}
	return &r
}

// scrapeMetrics leaves out the metrics of the Prometheus library, which depend on the Go version and the operating
// system.
func scrapeMetrics(t *testing.T, s releasedServer) map[string]metric.Info {
	labelPair := regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
	metrics := map[string]metric.Info{}
	_, text := s.mustRequest(t, http.MethodGet, "/metrics", s.admin)
	var m metric.Info
	for line := range strings.Lines(string(text)) {
		if declaration, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, kind, _ := strings.Cut(strings.TrimSpace(declaration), " ")
			m = metric.Info{Name: name, Kind: metric.Kind(kind)}
		}
		if m.Name == "" || strings.HasPrefix(line, "#") || strings.HasPrefix(m.Name, "go_") || strings.HasPrefix(m.Name, "process_") {
			continue
		}
		for _, pair := range labelPair.FindAllStringSubmatch(line, -1) {
			if label := pair[1]; label != "le" && !slices.Contains(m.Labels, label) {
				m.Labels = append(m.Labels, label)
			}
		}
		metrics[m.Name] = m
	}
	return metrics
}
