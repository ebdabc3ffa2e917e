import type { SeededRandom } from '../simulator/random.ts';
import { hasGoneBack } from './model/oracle.ts';
import { sleep } from './platform/virtual-time.ts';
import type { Operation } from './workload.ts';
import { dayMs, RequestFailure, type World } from './world.ts';

const modelsMax = 3;

export interface ModelStep {
  readonly random: SeededRandom;
  readonly id: number;
  /** Reports a violation unless `holds`, or the model has become uncertain. */
  readonly expect: (holds: boolean, name: string, detail?: unknown) => void;
}

/**
 * Keeps exact models of a few objects, and gives each to one step at a time. A failed request, a rollback, a rewind or
 * ten days make a model uncertain. The pool then creates another object, and leaves the old one to the final deletion.
 *
 * @returns A function that turns a step on a model into an operation.
 */
export function createModelPool<Model>(
  world: World,
  create: (random: SeededRandom, id: number) => Promise<Model>,
): (run: (model: Model, step: ModelStep) => Promise<unknown>) => Operation {
  let idle: { readonly model: Model; readonly sentMs: number; readonly wallMs: number }[] = [];
  let busyCount = 0;
  const isCertain = ({ sentMs, wallMs }: (typeof idle)[number]): boolean =>
    !hasGoneBack(world, sentMs) && world.cluster.wallMs < wallMs + 10 * dayMs;
  return (run) => async (random, id) => {
    if (busyCount === modelsMax) throw new RequestFailure('all objects are in use');
    idle = idle.filter(isCertain);
    busyCount++;
    try {
      const entry = idle.shift() ?? {
        sentMs: performance.now(),
        wallMs: world.cluster.wallMs,
        model: await create(random, id),
      };
      const expect: ModelStep['expect'] = (holds, name, detail = '') => {
        if (!holds && isCertain(entry)) world.fail(name, `step ${id}: ${JSON.stringify([detail, entry.model])}`);
      };
      await run(entry.model, { random, id, expect });
      idle.push(entry);
    } finally {
      busyCount--;
    }
  };
}

/** Waits for background work, even during a fault. Ends the step after two minutes. */
export async function waitFor(holds: () => Promise<boolean>): Promise<void> {
  for (let attempt = 0; !(await holds()); attempt++) {
    if (attempt === 120) throw new RequestFailure('background work has not finished');
    await sleep(1_000);
  }
}
