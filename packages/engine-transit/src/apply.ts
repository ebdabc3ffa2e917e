import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import {
  type KeySettings,
  keySettingsCodec,
  keyVersionCodec,
  mountSettingsCodec,
  type TransitFact,
} from './facts.generated.ts';
import { mountSettingsStorageKey, keySettingsStorageKey, keyVersionStorageKey, wrappingKeyStorageKey } from './keys.ts';
import { getOldestVersion, readKeySettings, findNextRotationMs } from './records.ts';

export function applyTransitFact(state: WritableState, fact: TransitFact): JsonObject | undefined {
  switch (fact.type) {
    case 'keyCreated':
      removeVersions(state, fact.name, Number.POSITIVE_INFINITY);
      for (const version of fact.versions)
        state.put(keyVersionStorageKey(fact.name, version.number), keyVersionCodec.encode(version));
      return configure(state, fact.name, fact);
    case 'versionWritten': {
      const settings = readKeySettings(state, fact.name);
      if (settings === undefined) return undefined;
      state.put(keyVersionStorageKey(fact.name, fact.number), keyVersionCodec.encode(fact));
      return configure(state, fact.name, {
        ...settings,
        latestVersion: Math.max(settings.latestVersion, fact.number),
      });
    }
    case 'keyConfigured':
      removeVersions(state, fact.name, fact.minAvailableVersion);
      return configure(state, fact.name, fact);
    case 'keyDeleted':
      removeVersions(state, fact.name, Number.POSITIVE_INFINITY);
      state.delete(keySettingsStorageKey(fact.name));
      state.wake(keySettingsStorageKey(fact.name), undefined);
      return undefined;
    case 'mountConfigured':
      state.put(mountSettingsStorageKey, mountSettingsCodec.encode(fact));
      return undefined;
    case 'wrappingKeyGenerated':
      state.put(wrappingKeyStorageKey, fact.pkcs8);
      return undefined;
    default:
      return fact satisfies never;
  }
}

function configure(state: WritableState, name: string, settings: KeySettings): undefined {
  state.put(keySettingsStorageKey(name), keySettingsCodec.encode(settings));
  state.wake(keySettingsStorageKey(name), findNextRotationMs(state, name, settings));
}

/** Deletes the key's versions whose number is less than `below`. */
function removeVersions(state: WritableState, name: string, below: number): void {
  const settings = readKeySettings(state, name);
  if (settings === undefined) return;
  const end = Math.min(below, settings.latestVersion + 1);
  for (let number = getOldestVersion(settings); number < end; number++)
    state.delete(keyVersionStorageKey(name, number));
}
