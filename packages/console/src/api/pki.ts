import { ApiError } from './request.ts';
import { type JsonObject, asObject, asStringArray, asNumber, asString } from './fields.ts';
import type { Session } from './session.ts';

export interface Certificate {
  readonly serial: string;
  readonly names: readonly string[];
  readonly issuer: string;
  readonly role: string;
  readonly fromMs: number;
  readonly untilMs: number;
  /** Revocation time, or 0 if not revoked. */
  readonly revokedMs: number;
  readonly pem: string;
}

/** Maximum certificates fetched per query. Users search by name to find the rest. */
export const certificatePageSize = 1_000;

export async function listMountsByType(
  session: Session,
  type: string,
  signal?: AbortSignal,
): Promise<readonly string[]> {
  const { data } = await session.request('sys/internal/ui/mounts', { signal });
  return Object.entries(asObject(data['secret']))
    .filter(([, info]) => asString(asObject(info)['type']) === type)
    .map(([path]) => path.replace(/\/$/, ''));
}

/** Lists the keys at a path. Returns an empty array on 404. */
export async function listKeys(session: Session, path: string, signal?: AbortSignal): Promise<readonly string[]> {
  try {
    return asStringArray((await session.request(path, { query: { list: 'true' }, signal })).data['keys']);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return [];
    throw error;
  }
}

export interface CertificateFilter {
  readonly name: string;
  /** Expiry window, such as `90d`. Empty for no limit. */
  readonly within: string;
}

/** Lists stored, unexpired certificates, earliest expiry first. */
export async function listCertificates(
  session: Session,
  mount: string,
  { name, within }: CertificateFilter,
  signal?: AbortSignal,
): Promise<readonly Certificate[]> {
  const query = {
    list: 'true',
    limit: certificatePageSize,
    expires_after: '0s',
    ...(within === '' ? {} : { expires_before: within }),
    ...(name === '' ? {} : { name }),
  };
  try {
    const { data } = await session.request(`${mount}/certs/detailed`, { query, signal });
    const found = Object.entries(asObject(data['key_info'])).map(([serial, info]) =>
      parseCertificate(serial, asObject(info)),
    );
    return found.sort((a, b) => a.untilMs - b.untilMs);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return [];
    throw error;
  }
}

function parseCertificate(serial: string, info: JsonObject): Certificate {
  const names = asStringArray(info['names']);
  return {
    serial,
    names: names.length > 0 ? names : [asString(info['common_name'])],
    issuer: asString(info['issuer']),
    role: asString(info['role']),
    fromMs: Date.parse(asString(info['not_before'])),
    untilMs: Date.parse(asString(info['not_after'])),
    revokedMs: asNumber(info['revocation_time']) * 1000,
    pem: asString(info['certificate']),
  };
}
