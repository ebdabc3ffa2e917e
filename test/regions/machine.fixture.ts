// Preloaded into a node or a command. Gives it the source address by which the proxies identify its machine, and its clock.
import { dialFrom } from '../support/cluster/dial-from.ts';

const { MACHINE_ADDRESS: source, MACHINE_CLOCK_OFFSET_MS: offsetMs = '0' } = process.env;
if (source !== undefined) dialFrom(source);
const { now } = Date;
if (offsetMs !== '0') Date.now = () => now() + Number(offsetMs);
