package stream

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// pipe models a link as a bottleneck with a buffer in front of it.
type pipe struct {
	rate, buffer float64 // bytes per second, bytes
	queue        float64
}

// sender models a TCP connection. A governor limits the send rate, unless the flag `free` is set.
type sender struct {
	governor
	free    bool
	base    time.Duration
	window  float64 // congestion window in bytes
	due     time.Duration
	arrived float64 // since the last step
	total   float64
	lasted  time.Duration // since the last step
	// The field `rest` is the pause after each block, and `wakes` is the end of the current pause.
	// The field `left` is the number of unsent bytes of the current block.
	rest, wakes time.Duration
	left        float64
}

// offer returns the number of bytes that the sender sends in one tick.
func (s *sender) offer(now, delay, tick time.Duration) float64 {
	s.lasted += tick
	if now < s.wakes {
		return 0
	}

	speed := s.window / (s.base + delay).Seconds()
	if s.rate > 0 {
		speed = min(speed, s.rate)
	}
	if s.rest == 0 {
		return speed * tick.Seconds()
	}

	sent := min(speed*tick.Seconds(), s.left)
	s.left -= sent
	if s.left <= 0 {
		s.left, s.wakes = 1<<20, now+s.base+delay+s.rest
	}
	return sent
}

// simulate runs the senders on the link. The results are the average queueing delay and the link's
// utilization, both excluding the first quarter of the run.
func (p pipe) simulate(senders []*sender, lasts time.Duration, noise func() time.Duration) (wait time.Duration, used float64) {
	const tick, segment = time.Millisecond, 1448.0
	waited, passed, ticks := 0.0, 0.0, 0.0
	for t := time.Duration(0); t < lasts; t += tick {
		delay := time.Duration(p.queue / p.rate * float64(time.Second))
		sum, offered := 0.0, make([]float64, len(senders))
		for i, s := range senders {
			offered[i] = s.offer(t, delay, tick)
			sum += offered[i]
		}

		if room := p.rate*tick.Seconds() + p.buffer - p.queue; sum > room { // the buffer overflows, and packets are dropped
			for i, s := range senders {
				offered[i] *= room / sum
				s.window = max(0.7*s.window, 10*segment)
			}
			sum = room
		}

		out := min(p.queue+sum, p.rate*tick.Seconds())
		p.queue += sum - out
		for i, s := range senders {
			got := out * offered[i] / max(sum, 1)
			s.arrived, s.total, s.window = s.arrived+got, s.total+got, s.window+got*10*segment/s.window
			if t >= s.due && !s.free {
				r := sample{rtt: s.base + delay + noise(), minRTT: s.base, acked: int64(s.arrived), duration: s.lasted, backlogged: t >= s.wakes}
				s.due = t + s.step(time.Unix(0, int64(t)), r, 15*time.Millisecond)
				s.arrived, s.lasted = 0, 0
			}
		}

		if t > lasts/4 {
			waited, passed, ticks = waited+delay.Seconds(), passed+out, ticks+1
		}
	}
	return time.Duration(waited / ticks * float64(time.Second)), passed / (p.rate * ticks * tick.Seconds())
}

// TestGovernor checks, for links of many speeds, that the RTT stays below twice its idle value and
// the link stays saturated. Two senders must both get a share of the bandwidth, even with the RTT
// noise of a busy machine.
func TestGovernor(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	quiet := func() time.Duration { return 0 }
	busy := func() time.Duration {
		switch x := random.Float64(); {
		case x < 0.05:
			return time.Duration(random.Int64N(int64(300 * time.Millisecond)))
		case x < 0.5:
			return time.Duration(random.Int64N(int64(30 * time.Millisecond)))
		}
		return 0
	}

	for i, noise := range []func() time.Duration{quiet, busy} {
		for _, mbit := range []float64{1, 2, 5, 10, 20, 100, 1000} {
			for _, bases := range [][]time.Duration{{30 * time.Millisecond}, {30 * time.Millisecond, 50 * time.Millisecond}} {
				t.Run(fmt.Sprintf("%s/%v Mbit/%d", [...]string{"quiet", "busy"}[i], mbit, len(bases)), func(t *testing.T) {
					rate := mbit * 1e6 / 8
					var all []*sender
					for _, base := range bases {
						all = append(all, &sender{base: base, window: 14480})
					}

					wait, used := pipe{rate: rate, buffer: max(300_000, rate/5)}.simulate(all, 40*time.Second, noise)
					if wait > 28*time.Millisecond || used < 0.94 {
						t.Errorf("packets waited %v, and %.1f %% of the line was used", wait, 100*used)
					}

					for _, s := range all {
						if share := s.total / (rate * 40) * float64(len(all)); share < 0.4 && mbit < 100 {
							t.Errorf("one had %.0f %% of its part", 100*share)
						}
					}
				})
			}
		}
	}
}

// TestGovernorDoesNotLimitFastLinks checks that the rate controller keeps TCP's throughput on a
// distant 1 Gbit/s link, and never limits the rate within a site.
func TestGovernorDoesNotLimitFastLinks(t *testing.T) {
	quiet := func() time.Duration { return 0 }
	for _, base := range []time.Duration{100 * time.Millisecond, time.Millisecond} {
		var used [2]float64
		for i := range used {
			s := &sender{base: base, window: 14480, free: i == 0}
			_, used[i] = pipe{rate: 125e6, buffer: 12.5e6}.simulate([]*sender{s}, 60*time.Second, quiet)
			if base < localRTT && s.rate > 0 {
				t.Errorf("%.0f bytes a second within a site", s.rate)
			}
		}
		if used[1] < 0.97*used[0] {
			t.Errorf("%v away: %.1f %% of the line instead of %.1f %%", base, 100*used[1], 100*used[0])
		}
	}
}

// TestGovernorIsNotStarved checks that a rate-controlled sender is not starved by another sender
// that keeps the bottleneck's buffer full.
func TestGovernorIsNotStarved(t *testing.T) {
	other, own := &sender{base: 30 * time.Millisecond, window: 14480, free: true}, &sender{base: 30 * time.Millisecond, window: 14480}
	const rate = 10e6 / 8
	pipe{rate: rate, buffer: 300_000}.simulate([]*sender{other, own}, 60*time.Second, func() time.Duration { return 0 })
	if share := own.total / (rate * 60); share < 0.15 {
		t.Errorf("%.0f %% of the line", 100*share)
	}
}

// TestGovernorWithPauses checks that the rate controller does not infer a slow link from a sender's
// pauses between blocks, such as for a disk sync.
func TestGovernorWithPauses(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	noise := func() time.Duration { return time.Duration(random.ExpFloat64() * float64(15*time.Millisecond)) }
	for _, mbit := range []float64{10, 20, 100} {
		var total [2]float64
		for i := range total {
			s := &sender{base: 30 * time.Millisecond, window: 14480, free: i == 0, rest: 300 * time.Millisecond, left: 1 << 20}
			wait, _ := pipe{rate: mbit * 1e6 / 8, buffer: 300_000}.simulate([]*sender{s}, 120*time.Second, noise)
			total[i] = s.total
			t.Logf("%v Mbit/s: %.1f MB, packets waited %v", mbit, s.total/1e6, wait)
		}
		if total[1] < 0.85*total[0] {
			t.Errorf("%v Mbit/s: %.0f %% of what passes without", mbit, 100*total[1]/total[0])
		}
	}
}
