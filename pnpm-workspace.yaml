# For a clone. pnpm reads neither `allowScripts` nor `overrides` of package.json.
allowBuilds:
  classic-level: true
  esbuild: true
overrides:
  react-native-webrtc: npm:empty-npm-package@1.0.0
