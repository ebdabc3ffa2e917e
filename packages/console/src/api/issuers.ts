import { readValidityMs } from './certificate-validity.ts';
import { asObject, asObjectArray, asString, type JsonObject } from './fields.ts';
import { ApiError, encodePath, type Requester } from './request.ts';

export interface Issuer {
  readonly id: string;
  readonly name: string;
  readonly isDefault: boolean;
  readonly hasKey: boolean;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The status of automatic CA rotation. See `docs/engines/ca-rotation.md`. */
export interface Rotation {
  readonly stage: string;
  readonly nextIssuerId: string;
  readonly nextStep: string;
  /** NaN if no step is scheduled. */
  readonly nextStepMs: number;
  readonly delayedBy: string;
  readonly problem: string;
  readonly csr: string;
  readonly retiringIds: readonly string[];
  readonly taintedIds: readonly string[];
}

/** Maximum number of issuers that a page reads. Each takes a request. */
const issuersShownMax = 30;

/** Reads a mount's issuers, oldest first. If there are too many, those without a key are the first to be omitted. */
export async function listIssuers(
  request: Requester,
  mount: string,
  signal?: AbortSignal,
): Promise<{ readonly issuers: readonly Issuer[]; readonly omitted: number }> {
  const listed = await request(encodePath(`${mount}/issuers`), { query: { list: 'true' }, signal }).catch(
    ignoreStatus(404),
  );
  const all = Object.entries(asObject(listed?.data['key_info']))
    .map(([id, value]) => {
      const { issuer_name: name, is_default: isDefault, key_id: keyId } = asObject(value);
      return { id, name: asString(name), isDefault: isDefault === true, hasKey: asString(keyId) !== '' };
    })
    .toSorted((a, b) => Number(b.isDefault) - Number(a.isDefault) || Number(b.hasKey) - Number(a.hasKey));
  const issuers = await Promise.all(
    all.slice(0, issuersShownMax).map(async (issuer) => {
      const { data } = await request(encodePath(`${mount}/issuer/${issuer.id}/json`), { signal });
      return { ...issuer, ...readValidityMs(asString(data['certificate'])) };
    }),
  );
  return { issuers: issuers.toSorted((a, b) => a.fromMs - b.fromMs), omitted: all.length - issuers.length };
}

/** Returns undefined if rotation is disabled, or if the token may not read its status. */
export async function readRotation(
  request: Requester,
  mount: string,
  signal?: AbortSignal,
): Promise<Rotation | undefined> {
  const response = await request(encodePath(`${mount}/rotation`), { signal }).catch(ignoreStatus(403, 404));
  return response === undefined || response.data['stage'] === 'disabled' ? undefined : parseRotation(response.data);
}

function parseRotation(data: JsonObject): Rotation {
  const listIds = (name: string): readonly string[] =>
    asObjectArray(data[name]).map(({ issuer_id: id }) => asString(id));
  return {
    stage: asString(data['stage']),
    nextIssuerId: asString(data['next_issuer_id']),
    nextStep: asString(data['next_step']),
    nextStepMs: Date.parse(asString(data['next_step_time'])),
    delayedBy: asString(data['delayed_by']),
    problem: asString(data['problem']),
    csr: asString(data['csr']),
    retiringIds: listIds('retiring'),
    taintedIds: listIds('tainted'),
  };
}

const ignoreStatus =
  (...statuses: readonly number[]) =>
  (error: unknown): undefined => {
    if (error instanceof ApiError && statuses.includes(error.status)) return undefined;
    throw error;
  };
