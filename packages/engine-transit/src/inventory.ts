import { hash } from 'node:crypto';
import type { EngineInventory, Exposure, ObjectType } from '@lockstep/contract/inventory';
import { keySettingsPrefix } from './keys.ts';
import { readKeySettings, readKeyVersion } from './records.ts';

export const transitKey: ObjectType = { kind: 'key', folder: 'keys/' };

export const keyMaterial: Exposure = {
  kind: 'key',
  field: 'name',
  prefix: keySettingsPrefix,
  samples: { type: ['encryption-key', 'signing-key', 'hmac-key'] },
  isExempt: ({ type }) => type === 'public-key' || type === 'certificate-chain',
};

export const inventory: EngineInventory = {
  findRevision: (state, name) => {
    const version = readKeyVersion(state, name, readKeySettings(state, name)?.latestVersion ?? 0);
    return version && hash('sha256', Buffer.concat([version.secret, version.hmacKey]), 'base64');
  },
};
