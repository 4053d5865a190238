package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// page is what a page of the console asks for, all at the same time.
type page struct {
	name  string
	paths []string // the content
	added []string // content from routes that came with charts and health; older releases answer 404
	later []string // charts and health, for which the content does not wait
}

const (
	broker = "RaftNode00" // of a cluster of dev up
	node   = "n0"
)

// pages lists the pages of the node at admin. For a release without charts and health it leaves out the
// added routes, and the pages that consist of nothing else.
func pages(ctx context.Context, admin string) ([]page, error) {
	const series = "/series?range=15m"
	at := "/v1/groups/" + broker
	oneTopic, oneGroup := at+"/topics/"+topic(0), at+"/consumers/"+group(0)
	groupHealth := at + "/health?consumer=" + group(0)
	all := []page{
		{
			"/",
			[]string{"/v1/nodes", at + "/events?limit=5&kind=-change", at + "/events?limit=1&kind=backup"},
			[]string{at + "/summary", "/v1/health?merge=true", at + series},
			nil, // health and rates are this page's content
		},
		{"/topics", []string{at + "/topics"}, nil, nil},
		{"/groups", []string{at + "/consumers"}, nil, nil},
		{"/topics/NAME", []string{oneTopic, oneTopic + "/access", oneTopic + "/messages"}, nil, []string{oneTopic + series}},
		{"/groups/NAME", []string{oneGroup}, nil, []string{oneGroup + series, groupHealth}},
		{"/groups/NAME?tab=dead-letters", nil, []string{oneGroup, oneGroup + "/dead-letters?limit=100"}, []string{oneGroup + series, groupHealth}},
		{"/messages", []string{at + "/topics", at + "/waiting"}, nil, nil},
		{"/events", []string{at + "/events"}, nil, nil},
		{"/nodes", []string{"/v1/nodes"}, nil, nil},
		{"/nodes/NAME", nil, []string{"/v1/nodes"}, []string{at + series + "&node=" + node, "/v1/health?merge=true"}},
		{"/clients", []string{at + "/clients"}, nil, nil},
		{"quick jump", nil, []string{at + "/search?q=00"}, nil},
	}
	_, err := get(ctx, "http://"+admin+"/v1/health", io.Discard)
	if errors.Is(err, errNotFound) {
		all[0].paths = append(all[0].paths, at+"/consumers", at+"/topics") // instead of the summary
		for i := range all {
			all[i].later = nil
		}
		return slices.DeleteFunc(all, func(p page) bool { return len(p.paths) == 0 }), nil
	}
	for i, p := range all {
		all[i].paths = slices.Concat(p.paths, p.added)
	}
	return all, err
}

// watchURL is the address of the one stream that has all requests of a page.
func (p page) watchURL(admin string) string {
	return "http://" + admin + "/v1/watch?" + url.Values{"path": slices.Concat(p.paths, p.later)}.Encode()
}

var errNotFound = errors.New("404 Not Found")

// measure loads each page some times, as a browser does that opens it: on a new connection, with one stream for all its
// requests.
func measure(ctx context.Context, admin string, times int) error {
	all, err := pages(ctx, admin)
	if err != nil {
		return err
	}
	only := strings.Fields(os.Getenv("ONLY"))
	for _, p := range all {
		if len(only) > 0 && !slices.Contains(only, p.name) {
			continue
		}
		shown, took, size := make([]time.Duration, times), make([]time.Duration, times), int64(0)
		for i := range took {
			began := time.Now()
			content, read, err := load(ctx, admin, p)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			shown[i], took[i], size = content.Sub(began), time.Since(began), read
			time.Sleep(1100 * time.Millisecond) // what was seen of the nodes is kept for a second
		}
		slices.Sort(shown)
		slices.Sort(took)
		fmt.Printf("| `%s` | %.1f | %.1f | %.1f | %d |\n", p.name, 1000*shown[times/2].Seconds(), 1000*took[times/2].Seconds(),
			1000*took[times-1].Seconds(), size>>10)
	}
	return nil
}

// load returns when the stream of a page has answered each of its requests. content is when it had answered those in
// p.paths.
func load(ctx context.Context, admin string, p page) (content time.Time, size int64, err error) {
	body, err := request(ctx, p.watchURL(admin))
	if err != nil {
		return content, 0, err
	}
	defer body.Close()
	stream, event, answered := bufio.NewReaderSize(body, 64<<10), 0, map[int]bool{}
	for len(answered) < len(p.paths)+len(p.later) {
		line, err := stream.ReadString('\n')
		switch {
		case err != nil:
			return content, 0, err
		case strings.HasPrefix(line, "event: "):
			if _, err := fmt.Sscanf(line, "event: %d", &event); err != nil {
				return content, 0, err
			}
		case strings.HasPrefix(line, `data: {"status":200,`):
			if event < len(p.paths) && !answered[event] {
				content = time.Now()
			}
			answered[event], size = true, size+int64(len(line))
		case strings.HasPrefix(line, "data: "):
			return content, 0, fmt.Errorf("request %d: %s", event, line)
		}
	}
	return content, size, nil
}

func get(ctx context.Context, address string, to io.Writer) (size int64, err error) {
	body, err := request(ctx, address)
	if err != nil {
		return 0, err
	}
	defer body.Close()
	return io.Copy(to, bufio.NewReader(body))
}

func request(ctx context.Context, address string) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s answers %w", address, errNotFound)
	}
	return nil, fmt.Errorf("%s answers %s", address, resp.Status)
}

// open keeps pages open, each with its stream: the overview, the topics and the groups in turn.
func open(ctx context.Context, admin string, count int, lasts time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	shown, err := pages(ctx, admin)
	if err != nil {
		return err
	}
	shown = shown[:3]
	var all errgroup.Group
	for i := range count {
		all.Go(func() error {
			_, err := get(ctx, shown[i%len(shown)].watchURL(admin), io.Discard)
			if ctx.Err() != nil {
				return nil // it was open until the end
			}
			return fmt.Errorf("a page was closed: %w", err)
		})
	}
	return all.Wait()
}
