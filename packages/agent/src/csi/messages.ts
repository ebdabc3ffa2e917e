// The methods of the Container Storage Interface 1.x (csi.proto) that an inline volume needs, and the kubelet's plugin
// registration. Fields that the driver does not use are omitted.
import { bool, message, repeatedEmbed, repeatedText, text } from '@lockstep/contract/wire';
import { defineMethod } from '../grpc-methods.ts';

const empty = message({});
const mapEntry = message({ key: text(1), value: text(2) });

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
  getNodeCapabilities: defineMethod('/csi.v1.Node/NodeGetCapabilities', empty, empty),
  publish: defineMethod(
    '/csi.v1.Node/NodePublishVolume',
    message({
      targetPath: text(4),
      isReadOnly: bool(6),
      secrets: repeatedEmbed(7, mapEntry),
      context: repeatedEmbed(8, mapEntry),
    }),
    empty,
  ),
  unpublish: defineMethod('/csi.v1.Node/NodeUnpublishVolume', message({ targetPath: text(2) }), empty),
};

export type PublishRequest = ReturnType<typeof csi.publish.requestDeserialize>;
