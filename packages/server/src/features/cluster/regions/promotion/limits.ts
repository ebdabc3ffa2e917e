/** Interval at which a node asks whether its candidate is still active, and checks whether it was excluded. */
export const promotionPollIntervalMs = 250;
