import { Session } from 'node:inspector';
import type { Profiler } from 'node:inspector';

/** Profiler sampling interval, short enough to measure a function that takes 1% of a 20 s run. */
const sampleEveryMicroseconds = 500;

export type StopProfile = () => Profiler.Profile;

/** Starts a CPU profile of this thread. Returns a function that stops it and returns the profile. */
export function startProfile(): StopProfile {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.setSamplingInterval', { interval: sampleEveryMicroseconds });
  session.post('Profiler.start');
  return () => {
    let profile: Profiler.Profile | undefined;
    // A same-thread inspector session invokes the callback synchronously.
    session.post('Profiler.stop', (error, result) => {
      if (error === null) profile = result.profile;
    });
    session.disconnect();
    if (profile === undefined) throw new Error('the inspector returned no profile');
    return profile;
  };
}
