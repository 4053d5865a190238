package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// The delay line is a TUN device that returns every packet after oneWayDelay. While delayRule exists, all traffic of
// the sandbox takes it, on open connections too. It costs more CPU than netem, which many kernels lack.
const (
	oneWayDelay = 500 * time.Microsecond
	delayRule   = "priority 1 iif lo lookup 100"
)

type packet struct {
	data []byte
	due  time.Time
}

// startDelayLine creates the device, which lasts as long as the process.
func startDelayLine() error {
	tun, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq("delay")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(tun, unix.TUNSETIFF, request); err != nil {
		return fmt.Errorf("create a TUN device: %w", err)
	}
	for key, value := range map[string]string{"delay/accept_local": "1", "delay/route_localnet": "1", "delay/rp_filter": "0", "all/rp_filter": "0"} {
		if err := os.WriteFile("/proc/sys/net/ipv4/conf/"+key, []byte(value), 0); err != nil {
			return err
		}
	}
	go relay(tun)
	return ip("link set delay mtu 65535 txqueuelen 10000 up", "route add 127.0.0.0/8 dev delay src 127.0.0.1 table 100",
		"rule add priority 2 lookup local", "rule delete priority 0")
}

// relay waits in ppoll, because Go's timers can be a millisecond late. An error drops a packet, as a network may.
func relay(tun int) {
	var queue []packet
	buffer := make([]byte, 1<<16)
	for {
		for ; len(queue) > 0 && time.Until(queue[0].due) <= 0; queue = queue[1:] {
			unix.Write(tun, queue[0].data)
		}
		if n, err := unix.Read(tun, buffer); err == nil {
			queue = append(queue, packet{bytes.Clone(buffer[:n]), time.Now().Add(oneWayDelay)})
			continue
		}
		var timeout *unix.Timespec
		if len(queue) > 0 {
			left := unix.NsecToTimespec(max(0, time.Until(queue[0].due).Nanoseconds()))
			timeout = &left
		}
		unix.Ppoll([]unix.PollFd{{Fd: int32(tun), Events: unix.POLLIN}}, timeout, nil)
	}
}

// roundTrip is twice the median time that a datagram takes from a socket to itself.
func roundTrip() (time.Duration, error) {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	times, data := make([]time.Duration, 51), []byte{0}
	for i := range times {
		start := time.Now()
		if _, err := conn.WriteTo(data, conn.LocalAddr()); err != nil {
			return 0, err
		}
		if _, _, err := conn.ReadFrom(data); err != nil {
			return 0, err
		}
		times[i] = time.Since(start)
	}
	slices.Sort(times)
	return 2 * times[len(times)/2], nil
}
