//go:build linux

package soak

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/test/harness"
)

// newScraper returns a client for the admin ports.
func (s *site) newScraper() *http.Client {
	authority, err := os.ReadFile(filepath.Join(s.dir, "tls/ca.pem"))
	harness.Must(s.t, err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	return &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}}}
}

// watchGauges reads the gauges every few seconds while a function runs, which must not start or end a process.
func (s *site) watchGauges(during func()) samples {
	scraper := s.newScraper()
	logger := log.New(openLog(s.t, "gauges"), "", log.Ltime)

	all := samples{}
	ctx, stop := context.WithCancel(s.t.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	reading.Go(func() {
		lastRead := time.Now()
		for wait.Sleep(ctx, 5*time.Second) {
			sums, err := s.readGauges(scraper) // it fails while a machine is frozen or cut off
			logger.Printf("%v %v", sums, err)
			for g, sum := range sums {
				all[g] = append(all[g], sum)
				lastRead = time.Now()
			}
		}
		if since := time.Since(lastRead); since > time.Minute {
			s.t.Errorf("the gauges could not be read in the last %v; see gauges.log", since.Round(time.Second))
		}
	})

	during()
	return all
}

func (s *site) readGauges(scraper *http.Client) (map[gauge]float64, error) {
	sums := map[gauge]float64{}
	for _, v := range s.services {
		page, err := metricsOf(scraper, v)
		if err != nil {
			return nil, err
		}
		for figure := range slack {
			if figure == dataFiles {
				continue
			}
			var value float64
			_, rest, _ := strings.Cut(page, "\n"+figure+" ")
			if _, err := fmt.Sscan(rest, &value); err != nil {
				return nil, fmt.Errorf("%s has no metric %s: %.200s", v.name, figure, page)
			}
			sums[gauge{v.role, figure}] += value
		}
	}

	for _, m := range s.nodes {
		err := filepath.WalkDir(m.Disk.Path, func(_ string, _ fs.DirEntry, err error) error {
			if os.IsNotExist(err) { // it was removed meanwhile
				return nil
			}
			sums[gauge{"broker", dataFiles}]++
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return sums, nil
}

func metricsOf(scraper *http.Client, v *service) (string, error) {
	response, err := scraper.Get(v.admin + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	return string(page), err
}

// logBytes returns how much log the first node has removed, and how much it keeps before its newest segments. A
// segment is named after its position.
func (s *site) logBytes() (removed, kept int64) {
	m := s.nodes[0]
	logs, _ := filepath.Glob(filepath.Join(m.Disk.Path, m.Name, "*", "commitlog")) // the patterns are valid
	for _, dir := range logs {
		segments, _ := filepath.Glob(filepath.Join(dir, strings.Repeat("[0-9]", 20)))
		if len(segments) == 0 {
			continue
		}
		first, _ := strconv.ParseInt(filepath.Base(segments[0]), 10, 64)
		last, _ := strconv.ParseInt(filepath.Base(segments[len(segments)-1]), 10, 64)
		removed += first
		kept += last - first
	}
	return removed, kept
}
