import { randomInt } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { pause } from '../support/wait.ts';
import type { ControlPlane } from './control-plane.fixture.ts';
import { type Container, listObjects, type Pod, type Probe, startContainer } from './container.fixture.ts';

const syncIntervalMs = 250;
/** How long a replaced pod's name still resolves to its old address. CoreDNS caches answers for 30 s. */
export const dnsCacheTtlMs = 30_000;

/**
 * Stands in for the scheduler, the kubelet and the cluster's DNS in one namespace. Each pod gets a new loopback
 * address, and its first container runs in a sandbox. Containers are not restarted; an unexpected exit or a failed
 * liveness probe aborts `failed`.
 */
export class Kubelet {
  readonly #failure = new AbortController();
  /** Aborted at the first failure, with a description as its reason. */
  readonly failed: AbortSignal = this.#failure.signal;
  /** Addresses of the ready pods that are not terminating, by pod name: the endpoints of a Service. */
  readonly endpoints: Map<string, string> = new Map();
  readonly #plane: ControlPlane;
  readonly #namespace: string;
  readonly #subnet = `127.${randomInt(100, 200)}.${randomInt(256)}`;
  readonly #pods = new Map<string, Pod>();
  readonly #workers: Promise<void>[] = [];
  readonly #records: { readonly host: string; readonly address: string; readonly fromMs: number }[] = [];
  #isClosed = false;

  constructor(plane: ControlPlane, namespace: string) {
    this.#plane = plane;
    this.#namespace = namespace;
    writeFileSync(this.#hostsFile, '');
    this.#spawn('sync', () => this.#sync());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#workers);
  }

  get #hostsFile(): string {
    return join(this.#plane.directory, 'hosts');
  }

  get #podsPath(): string {
    return `/api/v1/namespaces/${this.#namespace}/pods`;
  }

  #spawn(name: string, work: () => Promise<void>): void {
    this.#workers.push(work().catch((error: unknown) => this.#failure.abort(`${name}: ${String(error)}`)));
  }

  async #sync(): Promise<void> {
    for (; !this.#isClosed; await pause(syncIntervalMs)) {
      for (const pod of await listObjects<Pod>(this.#plane, this.#podsPath)) {
        const isNew = !this.#pods.has(pod.metadata.uid);
        this.#pods.set(pod.metadata.uid, pod);
        const address = `${this.#subnet}.${this.#pods.size}`;
        if (isNew) this.#spawn(pod.metadata.name, () => this.#runPod(pod, address));
      }
      this.#updateHostsFile();
    }
  }

  /**
   * Writes the hosts file that simulates cluster DNS. Each pod's name maps to its address, and the Service's name to a
   * ready pod.
   */
  #updateHostsFile(): void {
    const visible = this.#records.filter(({ fromMs }) => fromMs <= performance.now());
    const hosts = new Map(visible.map(({ host, address }) => [host, address]));
    for (const [name, address] of this.endpoints)
      hosts.set(`${name.replace(/-\d+$/, '')}.${this.#namespace}.svc`, address);
    const content = [...hosts].map(([host, address]) => `${address} ${host}\n`).join('');
    // Overwrite the file in place. The sandboxes bind-mount it, so they would not see a replacement file.
    if (readFileSync(this.#hostsFile, 'utf8') !== content.padEnd(4096, '\n'))
      writeFileSync(this.#hostsFile, content.padEnd(4096, '\n'), { flag: 'r+' });
  }

  async #runPod(pod: Pod, address: string): Promise<void> {
    const { name, uid } = pod.metadata;
    const path = `${this.#podsPath}/${name}`;
    await this.#plane.request('POST', `${path}/binding`, { metadata: { name }, target: { name: 'node' } });
    const host = `${name}.${pod.spec.subdomain}.${this.#namespace}.svc`;
    const isCached = this.#records.some((record) => record.host === host);
    this.#records.push({ host, address, fromMs: performance.now() + (isCached ? dnsCacheTtlMs : 0) });
    using container = await startContainer(this.#plane, { pod, address, hostsFile: this.#hostsFile });
    await this.#monitor(pod, address, container);
    if (container.exitCode !== undefined) {
      if (container.exitCode !== 0 || pod.spec.restartPolicy === 'Always')
        this.#failure.abort(`${name} exited with ${container.exitCode}: ${container.readLog().slice(-2000)}`);
      const phase = container.exitCode === 0 ? 'Succeeded' : 'Failed';
      await this.#plane.request('PATCH', `${path}/status`, { status: { phase } });
    } else if (!this.#isClosed) {
      const exitCode = await container.stop();
      if (exitCode !== 0) this.#failure.abort(`${name} stopped with ${exitCode}`);
      await this.#plane.request('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } });
    }
  }

  /**
   * Runs a pod's liveness and readiness probes, and reports its readiness, until the pod is deleted or its container
   * exits.
   */
  async #monitor({ metadata: { name, uid }, spec }: Pod, address: string, container: Container): Promise<void> {
    const { readinessProbe, livenessProbe } = spec.containers[0];
    const readiness = new Prober(readinessProbe, address);
    const liveness = new Prober(livenessProbe, address);
    const isTerminating = (): boolean => this.#pods.get(uid)?.metadata.deletionTimestamp !== undefined;
    let reported: boolean | undefined;
    for (; !this.#isClosed && !isTerminating() && container.exitCode === undefined; await pause(syncIntervalMs)) {
      const [isReady = false, isLive = true] = await Promise.all([readiness.poll(), liveness.poll()]);
      if (!isLive) throw new Error('the liveness probe failed');
      if (isReady === reported) continue;
      reported = isReady;
      if (isReady) this.endpoints.set(name, address);
      else this.endpoints.delete(name);
      const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date().toISOString() };
      const status = { phase: 'Running', podIP: address, conditions: [ready] };
      await this.#plane.request('PATCH', `${this.#podsPath}/${name}/status`, { status });
    }
    this.endpoints.delete(name);
  }
}

/** Runs one of a pod's HTTP health probes, honoring its initial delay, period and failure threshold. */
class Prober {
  readonly #probe: Probe | undefined;
  readonly #address: string;
  #dueMs: number;
  #failures = 0;
  #result: boolean | undefined;

  constructor(probe: Probe | undefined, address: string) {
    this.#probe = probe;
    this.#address = address;
    this.#dueMs = performance.now() + (probe?.initialDelaySeconds ?? 0) * 1000;
  }

  /** Returns whether the pod passes this health probe, or undefined if there is no result yet. */
  async poll(): Promise<boolean | undefined> {
    if (this.#probe === undefined || performance.now() < this.#dueMs) return this.#result;
    const { httpGet, periodSeconds, timeoutSeconds, failureThreshold } = this.#probe;
    this.#dueMs = performance.now() + periodSeconds * 1000;
    // Like the kubelet, skip certificate verification.
    const options = { rejectUnauthorized: false, agent: false, signal: AbortSignal.timeout(timeoutSeconds * 1000) };
    const status = await new Promise<number>((resolve) => {
      get(`https://${this.#address}:8200${httpGet.path}`, options, (response) =>
        resolve(response.resume().statusCode ?? 500),
      ).on('error', () => resolve(500));
    });
    this.#failures = status < 400 ? 0 : this.#failures + 1;
    if (this.#failures === 0 || this.#failures >= failureThreshold) this.#result = this.#failures === 0;
    return this.#result;
  }
}
