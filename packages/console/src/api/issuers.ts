import { readValidityMs } from './certificate-validity.ts';
import { asObject, asObjectArray, asString, type JsonObject } from './fields.ts';
import { ApiError, encodePath, type Requester } from './request.ts';

export interface Issuer {
  readonly id: string;
  readonly name: string;
  readonly isDefault: boolean;
  readonly hasKey: boolean;
  readonly isRevoked: boolean;
  readonly fromMs: number;
  readonly untilMs: number;
  /** The state of a SPIFFE issuer, as the server names it. */
  readonly stage?: string;
}

/** The status of automatic CA rotation. See `docs/api/ca-rotation.md`. */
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
  readonly failingFederations: readonly FailingFederation[];
}

/** A federated trust domain whose bundle could not be refreshed. */
interface FailingFederation {
  readonly trustDomain: string;
  readonly error: string;
  /** NaN if no fetch has succeeded. */
  readonly fetchedMs: number;
}

interface IssuerList {
  readonly issuers: readonly Issuer[];
  readonly omitted: number;
}

/** Maximum number of issuers that a page reads. Each takes a request. */
const issuersShownMax = 30;

/** Reads a mount's issuers, oldest first. If there are too many, those without a key are the first to be omitted. */
export async function listIssuers(request: Requester, mount: string, signal?: AbortSignal): Promise<IssuerList> {
  const all = Object.entries(await readIssuerDetails(request, mount, signal))
    .map(([id, value]) => {
      const { issuer_name: name, is_default: isDefault, key_id: keyId, revoked } = asObject(value);
      return {
        id,
        name: asString(name),
        isDefault: isDefault === true,
        hasKey: asString(keyId) !== '',
        isRevoked: revoked === true,
      };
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

/** Reads the issuers of a SPIFFE mount, oldest first. */
export async function listSpiffeIssuers(request: Requester, mount: string, signal?: AbortSignal): Promise<IssuerList> {
  const issuers = Object.entries(await readIssuerDetails(request, mount, signal)).map(([id, value]) => {
    const { stage, created_time: from, not_after: until } = asObject(value);
    const validity = { fromMs: Date.parse(asString(from)), untilMs: Date.parse(asString(until)) };
    return {
      id,
      name: '',
      isDefault: stage === 'active',
      hasKey: stage !== 'retired',
      isRevoked: false,
      stage: asString(stage),
      ...validity,
    };
  });
  return { issuers: issuers.toSorted((a, b) => a.fromMs - b.fromMs), omitted: 0 };
}

async function readIssuerDetails(request: Requester, mount: string, signal?: AbortSignal): Promise<JsonObject> {
  const listed = await request(encodePath(`${mount}/issuers`), { query: { list: 'true' }, signal }).catch(
    ignoreStatus(404),
  );
  return asObject(listed?.data['key_info']);
}

export interface CaStatus {
  /** Undefined if rotation is disabled, if a SPIFFE mount is not configured, or if the token may not read it. */
  readonly rotation?: Rotation | undefined;
  /** The path of the mount that has revoked the default issuer. */
  readonly revokedBy?: string | undefined;
  /** Why a key in an HSM or KMS cannot sign, whether or not the CA rotates. */
  readonly externalKeyProblem?: string;
}

export async function readCaStatus(request: Requester, mount: string, signal?: AbortSignal): Promise<CaStatus> {
  const response = await request(encodePath(`${mount}/rotation`), { signal }).catch(ignoreStatus(400, 403, 404));
  if (response === undefined) return {};
  const { data } = response;
  return {
    rotation: data['stage'] === 'disabled' ? undefined : parseRotation(data),
    revokedBy: asString(data['issuer_revoked_by']) || undefined,
    externalKeyProblem: asString(data['external_key_problem']),
  };
}

export function parseRotation(data: JsonObject): Rotation {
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
    failingFederations: asObjectArray(data['failing_federations']).map((federation) => ({
      trustDomain: asString(federation['trust_domain']),
      error: asString(federation['error']),
      fetchedMs: Date.parse(asString(federation['fetched_time'])),
    })),
  };
}

export const ignoreStatus =
  (...statuses: readonly number[]) =>
  (error: unknown): undefined => {
    if (error instanceof ApiError && statuses.includes(error.status)) return undefined;
    throw error;
  };
