// Stop mocha from trying `require` first. That fails on TypeScript, and its error hides the one that a test file
// throws.
Object.defineProperty(process.features, 'require_module', { value: false });
