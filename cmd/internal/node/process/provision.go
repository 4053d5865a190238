package process

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// provisionTimeout bounds the creation of one topic or consumer group.
const provisionTimeout = 30 * time.Second

// Initial are the topics and consumer groups that a broker creates before it is ready, unless they exist.
type Initial struct {
	Topics []client.TopicChange
	Groups []protocol.SubscriptionGroupConfig
	// Report gets those that now exist, and the failures of the others. If it is nil, a failure ends the process.
	Report func(done Initial, err error)
}

// provision creates what is missing of m.initial through a member, and waits until the NameServer has the routes.
func (m *members) provision(ctx context.Context, member *member) error {
	if len(m.initial.Topics)+len(m.initial.Groups) == 0 {
		return nil
	}
	done, err := m.createInitial(ctx, member)
	if m.initial.Report == nil || ctx.Err() != nil {
		return err
	}
	m.initial.Report(done, err)
	return nil
}

func (m *members) createInitial(ctx context.Context, member *member) (done Initial, failures error) {
	var serving sync.WaitGroup
	defer serving.Wait()

	nameServers, broker := m.process.config.Namesrv.Addrs, member.Status().Address
	dial := func(dialing context.Context, address string) (net.Conn, error) {
		if slices.Contains(nameServers, address) {
			return m.process.dialForClients()(dialing, address)
		}
		// The advertised address may be reachable only from outside a container, and admin requests must come from loopback.
		ours, theirs := net.Pipe()
		serving.Go(func() { _ = member.serveConn(ctx, loopbackConn{theirs}) }) // a failure shows in the client's request
		return ours, nil
	}
	o := client.Options{NameServers: nameServers, Dial: dial, Timeout: provisionTimeout}
	if password, err := config.ReadPassword(m.process.config.Admin.PasswordFile); err == nil {
		o.AccessKey, o.SecretKey = m.process.config.Admin.User, password
	}
	c, err := client.New(o)
	if err != nil {
		return done, err
	}
	defer c.Close()

	for _, topic := range m.initial.Topics {
		if err := ensureTopic(ctx, c, broker, topic); err != nil {
			failures = errors.Join(failures, fmt.Errorf("create topic %s: %w", topic.Name, err))
		} else {
			done.Topics = append(done.Topics, topic)
		}
	}
	for _, group := range m.initial.Groups {
		if err := ensureGroup(ctx, c, broker, group); err != nil {
			failures = errors.Join(failures, fmt.Errorf("create consumer group %s: %w", group.GroupName, err))
		} else {
			done.Groups = append(done.Groups, group)
		}
	}
	return done, failures
}

func ensureTopic(ctx context.Context, c *client.Client, broker string, topic client.TopicChange) error {
	ctx, cancel := context.WithTimeout(ctx, provisionTimeout)
	defer cancel()
	if existing, err := c.Admin().TopicAt(ctx, broker, topic.Name); err != nil || existing != nil {
		return err
	}
	_, err := c.Admin().ChangeTopic(ctx, []string{broker}, topic)
	if err == nil {
		err = wait.Retry(ctx, func() (bool, error) {
			_, err := c.RefreshRoute(ctx, topic.Name)
			return client.IsUnauthorized(err), err
		})
	}
	return err
}

func ensureGroup(ctx context.Context, c *client.Client, broker string, group protocol.SubscriptionGroupConfig) error {
	if existing, err := c.Admin().GroupAt(ctx, broker, group.GroupName); err != nil || existing != nil {
		return err
	}
	_, err := c.Invoke(ctx, broker, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, group.Encode())
	return err
}

// loopbackConn is an in-process connection that the broker treats as one from loopback.
type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
