/**
 * Turns off onnxruntime's telemetry, which would otherwise send usage data to Microsoft and store a device id in the home folder.
 *
 * The native library reads the variable when it loads. Import this module on the main thread before any thread imports onnxruntime,
 * because a worker thread's `process.env` is only a copy that native code cannot see.
 */
process.env['ORT_DISABLE_TELEMETRY'] = '1';
