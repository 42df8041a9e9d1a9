package allowance

// Mean is the rate over a whole day, in bits a second, on a line that carries no more than most.
func (r Rate) Mean(most int64) float64 {
	sum := 0.0
	for c := range Clock(day) {
		rate := most
		if limit := r.at(c); limit != nil {
			rate = min(rate, *limit)
		}
		sum += float64(rate)
	}
	return sum / day
}
