import { Refusal } from './ask.ts';
import { type Fields, fieldsOf, listOf, numberOf, textOf } from './fields.ts';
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
export const certificatesAtOnce = 1_000;

export async function mountsOfType(session: Session, type: string, signal?: AbortSignal): Promise<readonly string[]> {
  const { data } = await session.ask('sys/internal/ui/mounts', { signal });
  return Object.entries(fieldsOf(data['secret']))
    .filter(([, about]) => textOf(fieldsOf(about)['type']) === type)
    .map(([path]) => path.replace(/\/$/, ''));
}

/** Lists the keys at a path. Returns an empty array on 404. */
export async function listAt(session: Session, path: string, signal?: AbortSignal): Promise<readonly string[]> {
  try {
    return listOf((await session.ask(path, { query: { list: 'true' }, signal })).data['keys']);
  } catch (error) {
    if (error instanceof Refusal && error.status === 404) return [];
    throw error;
  }
}

export interface Wanted {
  readonly name: string;
  /** Expiry window, such as `90d`. Empty for no limit. */
  readonly within: string;
}

/** Lists stored, unexpired certificates, earliest expiry first. */
export async function certificatesOf(
  session: Session,
  mount: string,
  { name, within }: Wanted,
  signal?: AbortSignal,
): Promise<readonly Certificate[]> {
  const query = {
    list: 'true',
    limit: certificatesAtOnce,
    expires_after: '0s',
    ...(within === '' ? {} : { expires_before: within }),
    ...(name === '' ? {} : { name }),
  };
  try {
    const { data } = await session.ask(`${mount}/certs/detailed`, { query, signal });
    const found = Object.entries(fieldsOf(data['key_info'])).map(([serial, about]) =>
      certificateOf(serial, fieldsOf(about)),
    );
    return found.sort((one, other) => one.untilMs - other.untilMs);
  } catch (error) {
    if (error instanceof Refusal && error.status === 404) return [];
    throw error;
  }
}

function certificateOf(serial: string, about: Fields): Certificate {
  const names = listOf(about['names']);
  return {
    serial,
    names: names.length > 0 ? names : [textOf(about['common_name'])],
    issuer: textOf(about['issuer']),
    role: textOf(about['role']),
    fromMs: Date.parse(textOf(about['not_before'])),
    untilMs: Date.parse(textOf(about['not_after'])),
    revokedMs: numberOf(about['revocation_time']) * 1000,
    pem: textOf(about['certificate']),
  };
}
