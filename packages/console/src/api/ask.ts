import { type Fields, hasFields, textOf } from './fields.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface Question {
  readonly method?: Method;
  readonly token?: string | undefined;
  readonly query?: { readonly [name: string]: string | number | undefined };
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** A parsed API response. `data` is empty if the response has none. */
export interface Answer {
  readonly data: Fields;
  readonly auth: Fields | undefined;
  readonly leaseId: string;
  readonly leaseSeconds: number;
  readonly isRenewable: boolean;
  readonly warnings: readonly string[];
}

/** A failed API request. `status` is 0 if no response was received. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Time for which reads are retried, to cover a leader election or node restart. */
const patienceMs = 20_000;
const pauseMs = 400;

/**
 * Calls the API of the node that served the console. `path` is relative to `/v1/`. Retries reads while the cluster is
 * unavailable, but never writes.
 */
export async function ask(
  path: string,
  question: Question = {},
  onWait?: (isWaiting: boolean) => void,
): Promise<Answer> {
  const isRead = (question.method ?? 'GET') === 'GET';
  const startedMs = performance.now();
  for (;;) {
    try {
      const answer = await askOnce(path, question);
      onWait?.(false);
      return answer;
    } catch (error) {
      const mayPass = error instanceof Refusal && [0, 472, 502, 503, 504].includes(error.status);
      if (!mayPass) onWait?.(false);
      if (!mayPass || !isRead || performance.now() - startedMs > patienceMs) throw error;
      onWait?.(true);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      question.signal?.throwIfAborted();
    }
  }
}

/**
 * Browsers normalize `.` and `..` even if percent-encoded, so a crafted link could request a path other than the one
 * displayed.
 */
const leadsElsewhere = /(^|\/)(\.|%2e){1,2}(\/|$)/i;

async function askOnce(path: string, { method = 'GET', token, query, body, signal }: Question): Promise<Answer> {
  if (leadsElsewhere.test(path)) throw new Refusal(400, 'paths must not contain "." or ".." segments');
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query ?? {})) if (value !== undefined) search.set(name, String(value));
  const patch = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const response = await fetch(`/v1/${path}${search.size > 0 ? `?${search}` : ''}`, {
    method,
    headers: {
      'X-Vault-Request': 'true',
      ...(token === undefined ? {} : { 'X-Vault-Token': token }),
      ...(body === undefined ? {} : { 'Content-Type': patch }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    ...(signal === undefined ? {} : { signal }),
    credentials: 'omit',
    cache: 'no-store',
  }).catch((error: unknown) => {
    signal?.throwIfAborted();
    throw new Refusal(0, `no response from this node (${error instanceof Error ? error.message : 'unreachable'})`);
  });
  const text = await response.text();
  const said: unknown = text === '' ? {} : JSON.parse(text);
  if (!response.ok) throw new Refusal(response.status, reasonOf(said, response.status));
  return answerOf(said);
}

function answerOf(said: unknown): Answer {
  const all = hasFields(said) ? said : {};
  const { data, auth, warnings } = all;
  return {
    // Some `sys/` responses have no envelope.
    data: hasFields(data) ? data : 'request_id' in all ? {} : all,
    auth: hasFields(auth) ? auth : undefined,
    leaseId: textOf(all['lease_id']),
    leaseSeconds: Number(all['lease_duration'] ?? 0),
    isRenewable: all['renewable'] === true,
    warnings: Array.isArray(warnings) ? warnings.map(String) : [],
  };
}

function reasonOf(said: unknown, status: number): string {
  const errors = hasFields(said) ? said['errors'] : undefined;
  const text = Array.isArray(errors) ? errors.map(String).join('; ') : '';
  if (text !== '') return text;
  return status === 404 ? 'not found' : `request failed with status ${status}`;
}
