// The simulated machines share one loopback interface. On node-N, 0.0.0.0 and 127.0.0.1 stand for its address,
// 127.0.0.1N.
const { Server, Socket } = require('node:net');
const own = `127.0.0.1${/^node-(\d)$/.exec(require('node:os').hostname())?.[1] ?? ''}`;

function localize(arg) {
  if (Array.isArray(arg)) return Object.assign(arg, arg.map(localize));
  if (typeof arg?.host === 'string') return { ...arg, host: localize(arg.host) };
  return arg === '0.0.0.0' || arg === '127.0.0.1' ? own : arg;
}

for (const [{ prototype }, name] of [
  [Server, 'listen'],
  [Socket, 'connect'],
]) {
  const original = prototype[name];
  prototype[name] = function (...args) {
    return original.apply(this, localize(args));
  };
}
