import { setTimeout as pause } from 'node:timers/promises';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { Fields } from '../differential/scenario.ts';
import { type Server, readResponseField } from '../differential/session.ts';
import type { Fixture, SeedRequest } from './fixtures.ts';
import type { Policy, Probe } from './probes.ts';

export interface Outcome {
  readonly response: AdminResponse;
  /** The read-back paths whose response changed, and `credential` or `moved field` if the request had that effect. */
  readonly changes: readonly string[];
}

const waitMsMax = 30_000;
const retryDelayMs = 5;
/** Parts of a response that change although the object does not. */
const volatilePattern = /"request_id":"[^"]*"|\d{4}-\d\d-\d\dT[\d:.]+Z/g;

/** Sends probes to one server, observes their effects, and restores the fixture before the next probe. */
export class ProbedServer {
  /** Number of observed probes that changed something. */
  changeCount = 0;
  readonly #server: Server;
  readonly #variables: Map<string, string>;
  /** Whether `sys/leader` shows each write. Otherwise every accepted request other than a read counts as a write. */
  readonly #hasAppliedIndex: boolean;
  readonly #tokensByPolicy = new Map<string, string>();
  #policyCount = 0;
  #fixture: Fixture = { paths: /^/ };
  #reads: readonly string[] = [];
  /** Paths to delete before the fixture is seeded again. Undefined while the fixture is intact. */
  #leftovers: readonly string[] | undefined;
  /** Responses to `#reads` and the applied index, before the next probe. Undefined if they must be read again. */
  #before: readonly string[] | undefined;
  #appliedIndex: unknown;

  constructor(
    server: Server,
    variables: ReadonlyMap<string, string>,
    { hasAppliedIndex }: { readonly hasAppliedIndex: boolean },
  ) {
    this.#server = server;
    this.#variables = new Map(variables);
    this.#hasAppliedIndex = hasAppliedIndex;
  }

  /** Selects the fixture for the following probes, and the paths that show its state. */
  use(fixture: Fixture, reads: readonly string[]): void {
    this.#leftovers = [...(this.#leftovers ?? []), ...(this.#fixture.remove ?? [])];
    this.#fixture = fixture;
    this.#reads = reads;
  }

  /** Creates the fixture's objects again. */
  async reset(): Promise<void> {
    await this.#restore(this.#leftovers ?? []);
  }

  /** Replaces the values of this server's variables in a JSON text by their `$name`. */
  nameVariables(json: string): string {
    const escaped = [...this.#variables].map(([name, value]) => [name, JSON.stringify(value.trim()).slice(1, -1)]);
    return escaped.reduce((text, [name, value = '']) => text.replaceAll(value, () => `$${name}`), json);
  }

  /** Sends a probe, and reports what it changed. */
  async observe(probe: Probe, policy: Policy): Promise<Outcome> {
    const token = await this.#prepare(policy);
    if (this.#before === undefined) {
      await this.#pollAppliedIndex();
      this.#before = await this.#readBack();
    }
    const before = this.#before;
    const response = await this.#sendProbe(probe, token);
    if (this.#leftovers === undefined) return { response, changes: [] };
    const after = await this.#readBack();
    const { warnings: _warnings, errors: _errors, ...result } = response.body;
    const countMarkers = (texts: readonly string[]): number =>
      (probe.marker && texts.join().match(probe.marker))?.length ?? 0;
    const changes = [
      ...this.#reads.filter((_, at) => before[at] !== after[at]),
      ...(/"(?:client_token|lease_id|signed_key)":"[^"]/.test(response.text) ? ['credential'] : []),
      ...(countMarkers([...after, JSON.stringify(result)]) > countMarkers(before) ? ['moved field'] : []),
    ];
    if (changes.length > 0) this.changeCount++;
    return { response, changes };
  }

  /** Sends a probe without reading the state back. */
  async attempt(probe: Probe, policy: Policy): Promise<AdminResponse> {
    return await this.#sendProbe(probe, await this.#prepare(policy));
  }

  /** Like `attempt`, but `send` sends the request, any number of times, and returns the statuses. */
  async attemptWith(
    { method, path, body }: Omit<Probe, 'policies'>,
    policy: Policy,
    send: (request: { path: string; body: Fields | undefined; token: string }) => Promise<readonly number[]>,
  ): Promise<readonly number[]> {
    const token = await this.#prepare(policy);
    const hasBody = method.startsWith('P');
    const filled = hasBody ? JSON.parse(this.#substitute(JSON.stringify(body))) : undefined;
    const statuses = await send({ path: this.#substitute(path), body: filled, token });
    const mayHaveWritten = /^[PD]/.test(method) && statuses.some((status) => status < 300 || status === 409);
    if (mayHaveWritten) this.#leftovers = hasBody ? [path] : [];
    if (mayHaveWritten && /revoke|logout/.test(path)) this.#tokensByPolicy.clear();
    return statuses;
  }

  /** Sends a request, by default as root. */
  async send(
    method: string,
    path: string,
    body?: Fields,
    token: string = this.#server.rootToken,
  ): Promise<AdminResponse> {
    const headers = {
      ...(method === 'PATCH' ? { 'Content-Type': 'application/merge-patch+json' } : {}),
      ...(path === 'sys/wrapping/wrap' ? { 'X-Vault-Wrap-TTL': '1h' } : {}),
    };
    const { address, agent } = this.#server;
    const request = {
      address,
      agent,
      caFile: '',
      withinMs: 60_000,
      method,
      path: this.#substitute(path),
      token,
      headers,
    };
    if (body === undefined || !method.startsWith('P')) return await sendAdminRequest(request);
    return await sendAdminRequest({ ...request, body: JSON.parse(this.#substitute(JSON.stringify(body))) as Fields });
  }

  async #sendProbe({ method, path, body }: Probe, token: string): Promise<AdminResponse> {
    const response = await this.send(method, path, body, token);
    await this.#waitForCompletion(response, method, path);
    const { status } = response;
    const mayHaveWritten =
      this.#hasAppliedIndex && this.#fixture.isNodeLocal !== true
        ? status !== 404 && status !== 405 && (await this.#pollAppliedIndex())
        : status < 300 && /^[PD]/.test(method);
    if (mayHaveWritten) this.#leftovers = status < 300 && method.startsWith('P') ? [path] : [];
    // The request may have revoked its own token.
    if (status < 300 && path.startsWith('auth/token/revoke')) this.#tokensByPolicy.clear();
    return response;
  }

  /** Restores the fixture if necessary, and returns a token that has only the given policy. */
  async #prepare({ rules }: Policy): Promise<string> {
    if (this.#leftovers !== undefined) await this.#restore(this.#leftovers);
    const policy = this.#substitute(JSON.stringify({ path: rules }));
    const known = this.#tokensByPolicy.get(policy);
    if (known !== undefined) return known;
    const name = `probe-${this.#policyCount++}`;
    await this.#seed([`POST sys/policies/acl/${name}`, { policy }]);
    const created = await this.#seed(['POST auth/token/create', { policies: [name], no_default_policy: true }]);
    const token = String(readResponseField(created, 'auth.client_token'));
    this.#tokensByPolicy.set(policy, token);
    await this.#pollAppliedIndex();
    if (this.#reads.some((path) => /accessors|polic|leases/.test(path))) this.#before = undefined;
    return token;
  }

  async #restore(leftovers: readonly string[]): Promise<void> {
    const { remove = [], seed = [] } = this.#fixture;
    for (const request of [...leftovers, ...remove]) {
      const [path = '', method = 'DELETE'] = request.split(' ').toReversed();
      await this.#waitForCompletion(await this.send(method, path), method, path);
    }
    for (const request of seed) await this.#seed(request);
    this.#leftovers = undefined;
    this.#before = undefined;
  }

  /** Waits for a remount or the deletion of a namespace, which continue after the response. */
  async #waitForCompletion(response: AdminResponse, method: string, path: string): Promise<void> {
    const migration = method.startsWith('P') ? readResponseField(response, 'data.migration_id') : undefined;
    const deadline = performance.now() + waitMsMax;
    let isRunning = typeof migration === 'string' || (method === 'DELETE' && response.text.includes('"in-progress"'));
    while (isRunning) {
      if (performance.now() > deadline) throw new Error(`${this.#server.address}: ${method} ${path} did not complete`);
      await pause(retryDelayMs);
      const { text } = await (typeof migration === 'string'
        ? this.send('GET', `sys/remount/status/${migration}`)
        : this.send(method, path));
      isRunning = text.includes('"in-progress"');
    }
  }

  /** Sends a request that must succeed. It is retried, because OpenBao prepares a new KV mount in the background. */
  async #seed([request, body = {}, save = {}]: SeedRequest): Promise<AdminResponse> {
    const [method = '', path = ''] = request.split(' ');
    const deadline = performance.now() + waitMsMax;
    for (;;) {
      const response = await this.send(method, path, body);
      if (response.status < 300) {
        for (const [name, field] of Object.entries(save))
          this.#variables.set(name, String(readResponseField(response, field)));
        return response;
      }
      if (performance.now() > deadline) throw new Error(`${this.#server.address}: ${request}: ${response.text}`);
      await pause(retryDelayMs);
    }
  }

  async #readBack(): Promise<readonly string[]> {
    const responses = await Promise.all(this.#reads.map(async (path) => await this.send('GET', path)));
    return responses.map(({ status, text }) => (status === 200 ? text.replaceAll(volatilePattern, '') : ''));
  }

  /** Returns whether the applied index has changed since the last call. */
  async #pollAppliedIndex(): Promise<boolean> {
    if (!this.#hasAppliedIndex) return false;
    const previous = this.#appliedIndex;
    this.#appliedIndex = (await this.send('GET', 'sys/leader')).body['raft_applied_index'];
    return this.#appliedIndex !== previous;
  }

  #substitute(text: string): string {
    return text.replaceAll(/\$([a-zA-Z]+)/g, (match, name: string) =>
      JSON.stringify(this.#variables.get(name) ?? match).slice(1, -1),
    );
  }
}
