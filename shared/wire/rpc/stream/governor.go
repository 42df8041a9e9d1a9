package stream

import (
	"math"
	"slices"
	"time"
)

// TCP sends until the buffer in front of a link's bottleneck is full. A full buffer adds no
// throughput, but multiplies the round-trip time (RTT) for all traffic on the link (bufferbloat).
// The governor is a rate controller that uses the RTT and the acknowledged bytes to saturate the
// link without filling the buffer. The governor adjusts the send rate in steps of about one RTT.

const (
	// localRTT is the RTT below which a peer counts as being on the same site, and is not rate
	// limited.
	localRTT = 2 * time.Millisecond
	// minTargetDelay and maxTargetDelay bound the target queueing delay, which is the current RTT
	// minus the RTT of the idle link. The target is not zero, because an empty queue would leave the
	// link idle at times.
	minTargetDelay, maxTargetDelay = 8 * time.Millisecond, 16 * time.Millisecond
	// answerDelayDivisor lowers the target queueing delay on links where this process sends only
	// answers. A site that forwards a block thereby delays its acknowledgements for the next incoming
	// block. The original sender must not mistake the late acknowledgements for congestion on its own
	// uplink.
	answerDelayDivisor = 3
	// delaySamples is the number of consecutive RTT samples that must show a queueing delay before
	// the rate controller reacts.
	delaySamples = 3
	// The interval between two rate adjustments (a step) is one RTT, so that each adjustment shows in
	// the next measurement. minStep and maxStep bound that interval.
	minStep, maxStep = 100 * time.Millisecond, 500 * time.Millisecond
	// unlimitedStep replaces minStep while the rate is unlimited, because TCP's slow start then
	// doubles the rate in each round trip.
	unlimitedStep = 40 * time.Millisecond
	// Throughput counts as steady if it changes by less than the factor steadyRatio between two
	// measurements at an unlimited rate.
	steadyRatio = 1.3
	// minRate is the lowest send rate, in bytes per second.
	minRate = 16 << 10
	// additiveRate is added to every send rate, in bytes per second, so that slow senders catch up
	// with faster senders on the same link.
	additiveRate = 512
	// The send rate is the estimated bandwidth, corrected so that the queueing delay would reach its
	// target after drainTime. drainTime must be well above the time that a new rate takes to show in
	// the RTT, or the rate would oscillate. The corrected rate is never below minRateFactor times the
	// bandwidth.
	drainTime, minRateFactor = 600 * time.Millisecond, 0.5
	// averagingTime is the time constant of the bandwidth's moving average while the link is
	// saturated.
	averagingTime = time.Second
	// While throughput exceeds the estimated bandwidth without causing queueing delay, the estimate
	// grows. The first increase is by the fraction firstGrowth, and each further increase is
	// growthFactor times as large, up to maxGrowth. After maxProbeSteps increases in a row, the rate
	// limit is lifted.
	firstGrowth, growthFactor, maxGrowth, maxProbeSteps = 0.006, 1.8, 0.3, 40
	// While the bandwidth estimate is below recoveryLimit times the recent peak, each adjustment
	// raises the estimate by at least the fraction recoveryGrowth.
	recoveryLimit, recoveryGrowth = 0.85, 0.1
	// Above fastRate, a block is sent within two measurement intervals, which is too short to measure
	// the bandwidth.
	fastRate = 4 << 20
	// A queueing delay is attributed to other traffic if the delay lasts for the duration
	// foreignDelayAfter, although the send rate has fallen below foreignDelayRatio times the earlier
	// bandwidth. The rate controller tolerates a delay from other traffic for toleranceTime.
	foreignDelayAfter, foreignDelayRatio, toleranceTime = 5 * time.Second, 0.3, 30 * time.Second
	// peakDecayTime is the time constant with which the peak bandwidth decays while the link is
	// saturated.
	peakDecayTime = 2 * time.Minute
	// baseRTTWindow is the minimum time for which the lowest RTT is remembered.
	baseRTTWindow = 15 * time.Minute
)

// sample holds the measurements of one interval, for all connections to one machine.
type sample struct {
	// rtt is the current RTT, and minRTT is the lowest RTT that the kernel has seen.
	rtt, minRTT time.Duration
	// acked is the number of bytes that the peer acknowledged during the interval, and duration is
	// the length of the interval.
	acked    int64
	duration time.Duration
	// gap is the part of the RTT that is caused by delayed ACKs. The peer acknowledges packets in
	// pairs, so the ACK for the first packet waits for the second packet.
	gap time.Duration
	// backlogged is true if there was data to send throughout the interval.
	backlogged bool
}

// rate returns the throughput in bytes per second.
func (r sample) rate() float64 { return float64(r.acked) / r.duration.Seconds() }

// governor decides how fast a process sends to one machine. It is not safe for concurrent
// use.
type governor struct {
	rate float64 // bytes per second; 0 means unlimited

	base, nextBase  time.Duration // the lowest RTT, and the lowest RTT since the time in `renewed`
	renewed         time.Time
	recent          []time.Duration // RTTs of the last delaySamples steps
	bandwidth       float64         // estimated bandwidth for this process, in bytes per second
	peak            float64         // the highest recent bandwidth
	probeSteps      int             // consecutive steps in which the full rate caused no delay
	delayedSince    time.Time       // when the delay began to exceed the target; zero while the delay is within the target
	bandwidthBefore float64         // bandwidth at delayedSince
	tolerated       time.Duration
	tolerateUntil   time.Time
}

// step updates the send rate from a sample, and returns the time until the next update. The
// parameter `target` is the queueing delay to aim for.
func (g *governor) step(now time.Time, r sample, target time.Duration) time.Duration {
	g.updateBaseRTT(now, r)
	if g.base < localRTT {
		g.rate = 0
		return maxStep
	}
	if now.After(g.tolerateUntil) {
		g.tolerated = 0
	}

	// Use the minimum RTT: a full buffer delays every packet, but a busy machine or Wi-Fi delays only
	// some packets.
	g.recent = append(g.recent, r.rtt)
	if len(g.recent) > delaySamples {
		g.recent = g.recent[1:]
	}

	delay := slices.Min(g.recent) - r.gap - g.base - g.tolerated
	if g.rate == 0 && !g.detectSaturation(r, target) {
		return min(max(r.rtt, unlimitedStep), maxStep)
	}

	g.updateBandwidth(r, delay > target/2)
	switch {
	case g.probeSteps > maxProbeSteps:
		g.rate, g.probeSteps = 0, 0
	case delay <= target || !r.backlogged:
		g.delayedSince = time.Time{}
		g.setRate(target - delay)
	case g.delayIsForeign(now):
		g.tolerated = r.rtt - g.base
		g.tolerateUntil = now.Add(toleranceTime)
		g.bandwidth, g.delayedSince = g.bandwidthBefore, time.Time{}
		g.setRate(0)
	default:
		g.setRate(target - delay)
	}
	return min(max(r.rtt, minStep), maxStep)
}

// updateBaseRTT tracks the lowest RTT. Old values expire, because the route may change.
func (g *governor) updateBaseRTT(now time.Time, r sample) {
	if now.Sub(g.renewed) > baseRTTWindow {
		g.base, g.nextBase, g.renewed = g.nextBase, 0, now
	}
	for _, least := range []*time.Duration{&g.base, &g.nextBase} {
		if *least == 0 || r.minRTT < *least {
			*least = r.minRTT
		}
	}
}

// detectSaturation measures the bandwidth while the rate is unlimited, and reports whether the link
// is saturated. The link counts as saturated if the RTT is far above its target and the throughput
// is steady.
func (g *governor) detectSaturation(r sample, target time.Duration) bool {
	got := r.rate()
	before := g.bandwidth
	if !r.backlogged {
		g.bandwidth = max(got, before)
		return false
	}
	g.bandwidth = got
	if got > before*steadyRatio || got < before/steadyRatio || r.rtt-g.base-g.tolerated <= 2*target {
		return false
	}
	g.bandwidth = (got + before) / 2
	return true
}

// updateBandwidth updates the bandwidth estimate. The parameter `full` is true if packets are
// queueing at the bottleneck.
func (g *governor) updateBandwidth(r sample, full bool) {
	got := r.rate()
	switch {
	case !r.backlogged && !full && g.rate > fastRate:
		g.probeSteps++
	case !r.backlogged: // the sender is slower than the link
	case full:
		g.probeSteps = 0
		g.bandwidth += (got - g.bandwidth) * min(r.duration.Seconds()/averagingTime.Seconds(), 0.5)
		g.peak = max(g.bandwidth, g.peak*(1-r.duration.Seconds()/peakDecayTime.Seconds()))
	case got > g.bandwidth:
		g.probeSteps++
		more := min(firstGrowth*math.Pow(growthFactor, float64(g.probeSteps-1)), maxGrowth)
		g.bandwidth = max(g.bandwidth*(1+more), min(g.bandwidth*(1+recoveryGrowth), recoveryLimit*g.peak))
	}
}

// setRate sets the rate that changes the queueing delay by delayChange within drainTime.
func (g *governor) setRate(delayChange time.Duration) {
	g.rate = max(g.bandwidth*max(1+delayChange.Seconds()/drainTime.Seconds(), minRateFactor)+additiveRate, minRate)
}

// delayIsForeign reports whether other traffic must be causing the queueing delay, because lowering
// the send rate has not helped. The method is called while the delay exceeds its target.
func (g *governor) delayIsForeign(now time.Time) bool {
	if g.delayedSince.IsZero() {
		g.delayedSince, g.bandwidthBefore = now, g.bandwidth
	}
	return now.Sub(g.delayedSince) > foreignDelayAfter && g.rate < foreignDelayRatio*g.bandwidthBefore
}
