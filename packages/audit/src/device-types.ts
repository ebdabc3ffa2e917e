// Registry of audit device types. To add one, create a folder for it and export it here.
export { fileDevice } from './file/file-device.ts';
export { httpDevice } from './http/http-device.ts';
export { socketDevice } from './socket/socket-device.ts';
export { syslogDevice } from './syslog/syslog-device.ts';
