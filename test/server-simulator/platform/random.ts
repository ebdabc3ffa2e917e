import { hash } from 'node:crypto';
import { SeededRandom } from '../../simulator/random.ts';

/** Returns the random stream with this name. Streams with different names are independent. */
export function createRandom(...name: readonly (string | number)[]): SeededRandom {
  return new SeededRandom(hash('sha256', name.join(' '), 'buffer').readUIntLE(0, 6));
}
