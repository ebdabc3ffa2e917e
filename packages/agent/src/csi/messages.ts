// The methods of the Container Storage Interface 1.x (csi.proto) that an inline volume needs, and the kubelet's plugin
// registration. Fields that the driver does not use are omitted.
import { bool, embed, message, repeatedEmbed, repeatedText, text, uint } from '@lockstep/contract/wire';
import { defineMethod } from '../grpc-methods.ts';

const empty = message({});
const mapEntry = message({ key: text(1), value: text(2) });
const nodeCapability = message({ rpc: embed(1, message({ type: uint(1) })) });
const volumeCapability = message({ mount: embed(2, message({ group: text(3) })) });

/** VOLUME_MOUNT_GROUP, which makes the kubelet send a pod's `fsGroup`. */
export const mountGroupCapability = { rpc: { type: 6 } };

export const registration = {
  getInfo: defineMethod(
    '/pluginregistration.Registration/GetInfo',
    empty,
    message({ type: text(1), name: text(2), supportedVersions: repeatedText(4) }),
  ),
  notifyStatus: defineMethod(
    '/pluginregistration.Registration/NotifyRegistrationStatus',
    message({ isRegistered: bool(1), error: text(2) }),
    empty,
  ),
};

export const csi = {
  getPluginInfo: defineMethod('/csi.v1.Identity/GetPluginInfo', empty, message({ name: text(1), version: text(2) })),
  getPluginCapabilities: defineMethod('/csi.v1.Identity/GetPluginCapabilities', empty, empty),
  probe: defineMethod('/csi.v1.Identity/Probe', empty, empty),
  getNodeInfo: defineMethod('/csi.v1.Node/NodeGetInfo', empty, message({ nodeId: text(1) })),
  getNodeCapabilities: defineMethod(
    '/csi.v1.Node/NodeGetCapabilities',
    empty,
    message({ capabilities: repeatedEmbed(1, nodeCapability) }),
  ),
  publish: defineMethod(
    '/csi.v1.Node/NodePublishVolume',
    message({
      targetPath: text(4),
      capability: embed(5, volumeCapability),
      isReadOnly: bool(6),
      secrets: repeatedEmbed(7, mapEntry),
      context: repeatedEmbed(8, mapEntry),
    }),
    empty,
  ),
  unpublish: defineMethod('/csi.v1.Node/NodeUnpublishVolume', message({ targetPath: text(2) }), empty),
};

export type PublishRequest = ReturnType<typeof csi.publish.requestDeserialize>;
