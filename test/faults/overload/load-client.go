// This program sends one request repeatedly with net/http, which most Vault clients and the kubelet's probes use.
// It takes its options as a JSON argument, reads phases from standard input, and prints one result for each.
// load-client.ts documents the messages.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const requestTimeout = 5 * time.Second

type options struct {
	URL, CA, Token, Body, Mode, LocalAddress string
	DialTimeoutSeconds                       int
}

type phase struct{ Connections, Clients, PerSecond, Seconds int }

type client struct {
	options
	roots  *x509.CertPool
	shared *http.Transport
	// In the mode "reused", each idle transport has one open connection.
	idle chan *http.Transport
}

func main() {
	c := client{roots: x509.NewCertPool(), idle: make(chan *http.Transport, 1<<16)}
	if err := json.Unmarshal([]byte(os.Args[1]), &c.options); err != nil {
		log.Fatal(err)
	}
	c.roots.AppendCertsFromPEM([]byte(c.CA))
	c.shared = c.newTransport()
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var p phase
		if err := input.Decode(&p); err != nil {
			log.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(c.run(p)); err != nil {
			log.Fatal(err)
		}
	}
}

func (c *client) run(p phase) map[string]any {
	start := time.Now()
	end := start.Add(time.Duration(p.Seconds) * time.Second)
	var running sync.WaitGroup
	var lock sync.Mutex
	latencies := map[string][]int64{}
	servedInTime := 0
	record := func(due time.Time, outcome string) {
		lock.Lock()
		defer lock.Unlock()
		latencies[outcome] = append(latencies[outcome], time.Since(due).Milliseconds())
		if outcome == "served" && time.Now().Before(end) {
			servedInTime++
		}
	}
	if c.Mode == "growing" {
		// Without a limit, a closed loop dials again for each request while its first handshakes are waiting.
		c.shared.MaxConnsPerHost = p.Clients
	}
	for range p.Clients {
		running.Go(func() {
			for c.Mode == "reused" && len(c.idle) < p.Connections {
				transport := c.newTransport()
				record(time.Now(), c.exchange(transport))
				c.idle <- transport
			}
			for time.Now().Before(end) {
				record(time.Now(), c.send())
			}
		})
	}
	for i := range p.PerSecond * p.Seconds {
		due := start.Add(time.Duration(i) * time.Second / time.Duration(p.PerSecond))
		time.Sleep(time.Until(due))
		if time.Since(due) > requestTimeout {
			record(due, "unsent")
		} else {
			running.Go(func() { record(due, c.send()) })
		}
	}
	running.Wait()
	outcomes := map[string]any{}
	for outcome, ms := range latencies {
		slices.Sort(ms)
		outcomes[outcome] = map[string]any{"count": len(ms), "p99Ms": ms[len(ms)*99/100]}
	}
	return map[string]any{"outcomes": outcomes, "goodput": float64(servedInTime) / float64(max(1, p.Seconds))}
}

func (c *client) send() string {
	if c.Mode != "reused" {
		return c.exchange(c.shared)
	}
	select {
	case transport := <-c.idle:
		defer func() { c.idle <- transport }()
		return c.exchange(transport)
	default:
		return "unsent"
	}
}

func (c *client) exchange(transport *http.Transport) string {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	method := http.MethodGet
	if c.Body != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, c.URL, strings.NewReader(c.Body))
	if err != nil {
		log.Fatal(err)
	}
	request.Header.Set("X-Vault-Token", c.Token)
	response, err := transport.RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
	}
	switch {
	case errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.EADDRNOTAVAIL):
		return "unsent"
	case os.IsTimeout(err):
		return "timeout"
	case err != nil:
		return "closed"
	case response.StatusCode == http.StatusOK:
		return "served"
	case response.StatusCode == http.StatusServiceUnavailable && response.Header.Get("Retry-After") != "" &&
		response.Header.Get("X-Lockstep-Subcode") == "overloaded":
		return "shed"
	}
	return "failed"
}

func (c *client) newTransport() *http.Transport {
	dialer := &tls.Dialer{
		NetDialer: &net.Dialer{Timeout: time.Duration(c.DialTimeoutSeconds) * time.Second},
		Config:    &tls.Config{RootCAs: c.roots, CurvePreferences: []tls.CurveID{tls.X25519}},
	}
	if c.LocalAddress != "" {
		dialer.NetDialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(c.LocalAddress)}
	}
	return &http.Transport{DialTLSContext: dialer.DialContext, DisableKeepAlives: c.Mode == "new", MaxIdleConnsPerHost: 1 << 16}
}
