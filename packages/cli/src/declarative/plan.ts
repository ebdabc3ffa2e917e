import type { Api } from '../api.ts';
import { Failure } from '../failure.ts';
import { type Difference, differences, exactDifferences } from './compare.ts';
import { authorities } from './kinds/authorities.ts';
import { identity } from './kinds/identity.ts';
import type { Kind } from './kinds/kind.ts';
import { auditDevices, mounts } from './kinds/mounts.ts';
import { objects, secrets } from './kinds/objects.ts';
import type { Declared } from './read-file.ts';
import { undeclared } from './undeclared.ts';

/** A planned change to one resource. */
export interface Step {
  readonly path: string;
  readonly kind: 'create' | 'change' | 'delete';
  readonly differences: readonly Difference[];
  readonly declared?: Declared;
}

const kinds: { readonly [K in Declared['kind']]: Kind } = {
  mount: mounts,
  audit: auditDevices,
  policy: objects,
  object: objects,
  authority: authorities,
  identity,
  secret: secrets,
};

/**
 * Compares the declared resources with the cluster, without changing it. With `prunes`, appends deletions of undeclared
 * resources.
 */
export async function plan(
  api: Api,
  declared: readonly Declared[],
  options: { readonly prunes: boolean },
): Promise<readonly Step[]> {
  const steps: Step[] = [];
  const planned: string[] = [];
  for (const one of declared) {
    // A resource cannot exist yet if its mount is still to be created.
    const isNew = planned.some((mount) => `${one.path}/`.startsWith(mount));
    const step = await stepFor(api, one, isNew);
    if (step !== undefined) steps.push(step);
    if (step?.kind === 'create' && one.kind === 'mount') planned.push(`${one.path.replace(/^sys\/(mounts\/)?/, '')}/`);
  }
  if (!options.prunes) return steps;
  const gone = await undeclared(api, declared);
  return [...steps, ...gone.map((path): Step => ({ path, kind: 'delete', differences: [] }))];
}

async function stepFor(api: Api, declared: Declared, isNew: boolean): Promise<Step | undefined> {
  const { path, data } = declared;
  const { read, compared } = kinds[declared.kind];
  const now = isNew ? undefined : await located(declared, async () => await read(api, declared));
  if (now === undefined) return { path, kind: 'create', differences: differences({}, data), declared };
  const compare = declared.kind === 'secret' ? exactDifferences : differences;
  const differing = compare(now, compared === undefined ? data : compared(declared, now));
  return differing.length === 0 ? undefined : { path, kind: 'change', differences: differing, declared };
}

/** Creates, updates or deletes the step's resource. */
export async function carryOut(api: Api, { path, declared }: Step): Promise<void> {
  if (declared === undefined) return void (await api.call('delete', path));
  const { read, make } = kinds[declared.kind];
  await located(declared, async () => await make(api, declared, await read(api, declared)));
}

/** Runs `work` and prefixes any failure with the resource's file, line and path. */
async function located<T>({ place, path }: Declared, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (fault) {
    if (!(fault instanceof Failure)) throw fault;
    throw new Failure(fault.exitCode, `${place}: ${path}: ${fault.message}`, fault.hint);
  }
}
