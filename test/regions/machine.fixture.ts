// Preloaded into a node or a command. Gives it the clock of its machine.
const { MACHINE_CLOCK_OFFSET_MS: offsetMs = '0' } = process.env;
const { now } = Date;
if (offsetMs !== '0') Date.now = () => now() + Number(offsetMs);
