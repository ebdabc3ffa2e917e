import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type AuditDevice, Devices } from '@lockstep/audit/devices';
import type { LineForm } from '@lockstep/audit/line-form';
import { type LineType, Trail, type TrailHead } from '@lockstep/audit/trail';
import { LockstepError } from '@lockstep/contract/errors';
import type { DeviceRecord } from '@lockstep/engine-system/audit/facts.generated';
import { deviceOpenMs, deviceRetryMs } from '../../limits.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import { SinkFailureLog } from './sink-failure-log.ts';
import type { AuditBounds, AuditDeviceConfig } from './audit-config.ts';
import { requireWithinBounds } from './device-bounds.ts';
import { prepareDevice } from './prepare-device.ts';

export interface NodeDevicesOptions {
  readonly bounds: AuditBounds | undefined;
  /**
   * Returns the devices enabled through the API, or undefined while the state is unreadable. Returns the same array
   * until they change.
   */
  readonly enabled: () => readonly DeviceRecord[] | undefined;
  readonly log: Log;
  readonly wallMs: () => number;
}

interface Enabled {
  readonly record: DeviceRecord;
  /** Undefined if this node could not open the device. */
  readonly device: AuditDevice | undefined;
}

/** Opens the audit devices in the node's configuration. Rejects if any of them cannot be opened. */
export async function openNodeDevices(
  configured: readonly AuditDeviceConfig[],
  options: NodeDevicesOptions,
): Promise<NodeDevices> {
  const opener = new DeviceOpener(options);
  const devices = await Promise.all(configured.map((config) => opener.open(config)));
  return new NodeDevices(devices, opener, options);
}

/** A node's audit devices: those in its configuration and those enabled cluster-wide through the API. */
export class NodeDevices {
  readonly #own: readonly AuditDevice[];
  readonly #all: Devices;
  readonly #opener: DeviceOpener;
  readonly #options: NodeDevicesOptions;
  /** Devices that were opened and tested for an enable request that is not applied yet. */
  readonly #tried = new Map<string, { readonly record: DeviceRecord; readonly device: AuditDevice }>();
  #enabled: readonly Enabled[] = [];
  #followed: readonly DeviceRecord[] = [];
  #following: Promise<void> | undefined;
  #retryMs = Number.POSITIVE_INFINITY;

  constructor(own: readonly AuditDevice[], opener: DeviceOpener, options: NodeDevicesOptions) {
    this.#own = own;
    this.#all = new Devices(own);
    this.#opener = opener;
    this.#options = options;
  }

  get failures(): { readonly request: number; readonly response: number } {
    return this.#all.failures;
  }

  get waitingCount(): number {
    return this.#all.waitingCount;
  }

  /** Returns whether this node has the named device open. */
  isOpen(name: string): boolean {
    return this.#all.all.some((device) => device.name === name);
  }

  heads(): readonly (TrailHead & { readonly device: string })[] {
    return this.#all.heads();
  }

  /**
   * Writes an audit line to the devices, after opening or closing those that were enabled or disabled before the call.
   */
  async record(type: LineType, membersIn: (form: LineForm) => string): Promise<void> {
    if (this.#options.enabled() !== this.#followed) await this.#follow();
    else if (performance.now() >= this.#retryMs) void this.#follow();
    await this.#all.record(type, membersIn);
  }

  /**
   * Opens a device that is about to be enabled and writes a test line. Throws if the device is not allowed or not
   * writable.
   */
  async try(record: DeviceRecord, testMembers: string): Promise<void> {
    const { bounds } = this.#options;
    const config = configOf(record, bounds);
    const prepared = prepareDevice(config);
    await requireWithinBounds(prepared, bounds);
    const device = await this.#opener.open(config);
    try {
      if (!prepared.skipsTest) await device.trail.record('request', testMembers);
    } catch (cause) {
      await device.trail.close().catch(() => undefined);
      const why = cause instanceof Error && cause.cause instanceof Error ? cause.cause.message : String(cause);
      throw new LockstepError('invalid-input', `audit backend failed test message: ${why}`, { cause });
    }
    await this.#tried.get(record.name)?.device.trail.close();
    this.#tried.set(record.name, { record, device });
  }

  /** Flushes all devices to durable storage. */
  async sync(): Promise<void> {
    await Promise.all(this.#all.all.map(({ trail }) => trail.sync()));
  }

  async reopen(): Promise<void> {
    await this.#all.reopen();
  }

  async close(): Promise<void> {
    await this.#following;
    for (const { device } of this.#tried.values()) await device.trail.close();
    await this.#all.close();
  }

  /** Reconciles the open devices with the replicated state. Concurrent callers share one run. */
  async #follow(): Promise<void> {
    this.#following ??= this.#adopt().finally(() => {
      this.#following = undefined;
    });
    await this.#following;
  }

  async #adopt(): Promise<void> {
    const records = this.#options.enabled();
    // A sealed node cannot read the state, so it keeps its current devices.
    if (records === undefined) return;
    const before = this.#enabled;
    this.#retryMs = Number.POSITIVE_INFINITY;
    this.#enabled = await Promise.all(
      records.map(async (record): Promise<Enabled> => {
        const known = before.find((one) => sameDevice(one.record, record));
        return known?.device === undefined ? { record, device: await this.#openEnabled(record) } : known;
      }),
    );
    this.#all.use([...this.#own, ...this.#enabled.flatMap(({ device }) => (device === undefined ? [] : [device]))]);
    this.#followed = records;
    const kept = new Set(this.#enabled.map(({ device }) => device));
    for (const { device } of before) if (device !== undefined && !kept.has(device)) void this.#end(device);
  }

  async #openEnabled(record: DeviceRecord): Promise<AuditDevice | undefined> {
    const tried = this.#tried.get(record.name);
    this.#tried.delete(record.name);
    if (tried !== undefined) {
      // The probe may belong to an earlier request that was never committed.
      if (isDeepStrictEqual(configOf(tried.record, undefined), configOf(record, undefined))) return tried.device;
      await inTime(this.#end(tried.device), deviceOpenMs).catch(() => undefined);
    }
    const opening = this.#openWithinBounds(record);
    try {
      return await inTime(opening, deviceOpenMs);
    } catch (error) {
      // On a stalled disk the open may still succeed after the timeout. Close the device in that case.
      void opening.then((late) => late.trail.close()).catch(() => undefined);
      this.#retryMs = performance.now() + deviceRetryMs;
      this.#options.log.error('audit-device-not-opened', { device: record.name, ...faultFields(error) });
      return undefined;
    }
  }

  async #openWithinBounds(record: DeviceRecord): Promise<AuditDevice> {
    const { bounds } = this.#options;
    const config = configOf(record, bounds);
    await requireWithinBounds(prepareDevice(config), bounds);
    return await this.#opener.open(config);
  }

  async #end({ name, trail }: AuditDevice): Promise<void> {
    await trail.close().catch((error: unknown) => {
      this.#options.log.error('audit-device-not-closed', { device: name, ...faultFields(error) });
    });
  }
}

/** Opens audit devices from their configuration. */
class DeviceOpener {
  readonly #options: Pick<NodeDevicesOptions, 'log' | 'wallMs'>;
  readonly #failures: SinkFailureLog;

  constructor(options: Pick<NodeDevicesOptions, 'log' | 'wallMs'>) {
    this.#options = options;
    this.#failures = new SinkFailureLog(options.log, () => performance.now());
  }

  async open(config: AuditDeviceConfig): Promise<AuditDevice> {
    const { log, wallMs } = this.#options;
    const { name = 'file', rotation } = config;
    const { sink: prepared, form, prefix } = prepareDevice(config);
    const onFailure = (error: unknown): void => log.error('audit-not-rotated', { device: name, ...faultFields(error) });
    const sink = await prepared.open({ wallMs, rotation, onFailure });
    const trail = new Trail({
      sink,
      prefix,
      wallMs,
      run: randomUUID(),
      onFailure: (error) => this.#failures.note(name, error),
    });
    return { name, form, trail };
  }
}

/** Converts the record of a device enabled through the API to a device configuration for this node. */
export function configOf({ name, kind, options }: DeviceRecord, bounds: AuditBounds | undefined): AuditDeviceConfig {
  return {
    type: kind,
    name,
    options: Object.fromEntries(options.map(({ key, value }) => [key, value])),
    rotation: kind === 'file' ? bounds?.rotation : undefined,
  };
}

function sameDevice(a: DeviceRecord, b: DeviceRecord): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

async function inTime<T>(work: Promise<T>, ms: number): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new LockstepError('unavailable', `the device did not open within ${ms} ms`)), ms);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
