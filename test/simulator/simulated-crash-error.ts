/** Thrown from a node's I/O call to simulate a crash in the middle of an event loop turn. */
export class SimulatedCrashError extends Error {
  constructor() {
    super('simulated process crash');
    this.name = 'SimulatedCrashError';
  }
}
