// Preloaded into a node or a command. The proxies identify its machine by the source address of its connections.
import { dialFrom } from '../faults/chaos/dial-from.ts';

const source = process.env['MACHINE_ADDRESS'];
if (source !== undefined) dialFrom(source);
